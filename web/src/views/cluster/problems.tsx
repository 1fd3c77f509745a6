import type { Cluster } from "../../api/types";
import { Message } from "../../components/message";
import { sentence } from "../../lib/format";

/** Lists the warnings of a cluster. It names a member by its client address, as the cards do. */
export function Problems({ status: { problems, members } }: { status: Cluster["status"] }) {
  const withClientAddresses = (problem: string) =>
    members.reduce(
      (text, { id, peer_address: peer, client_address: client }) =>
        text.replaceAll(`${id} (${peer})`, () => `${id} (${client || peer})`),
      problem,
    );
  if (problems.length === 0) return null;
  return (
    <ul>
      {problems.map((problem) => (
        <li>
          <Message text={sentence(withClientAddresses(problem))} />
        </li>
      ))}
    </ul>
  );
}
