/** Shows a message of the server, in which backticks enclose a command or a name. */
export function Message({ text }: { text: string }) {
  return (
    <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code>{part}</code> : part))}</>
  );
}
