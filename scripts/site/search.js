// Adapts Zensical's search in two ways. It starts the search from a file:// address, where browsers
// refuse to load a worker from a file. It also ranks the user manual first, for which Zensical has
// no setting. Both rely on the worker's messages, so tests/repo/docs/site_test.sh tries them.
//
// scripts/build-site defines SEARCH_ENGINE as the source text of Zensical's worker.
/* global SEARCH_ENGINE, self */

// Runs in the worker, after the engine. Answers each query with the engine's results in our order.
function rankResults() {
  const [SETUP, QUERY, RESULT] = [0, 2, 3];
  const PAGE_SIZE = 10;
  // This keeps one mention in a tiny section from outranking a section about the subject.
  const DAMPING_CHARACTERS = 1000;
  const engine = self.onmessage;
  const post = self.postMessage;
  let sections;

  // Returns the engine's answer, which it posts before its handler returns.
  function ask(query) {
    let answer;
    self.postMessage = (message) => (answer = message.data);
    engine({ data: { type: QUERY, data: query } });
    self.postMessage = post;
    return answer;
  }

  // Returns the sort keys of a section. The engine splits words at punctuation and matches prefixes,
  // so these keys prefer the text exactly as it was typed, such as "--archive".
  function merits({ path, title, text }, phrase) {
    const count = (html) => html.replace(/<[^>]*>/g, "").match(phrase)?.length ?? 0;
    const density = count(text) / (text.length + DAMPING_CHARACTERS);
    return [Number(path[0] === "User manual"), Math.sign(count(title)), density];
  }

  function search(query) {
    const first = ask({ ...query, page: undefined });
    const { total, next } = first.pagination;
    // The engine garbles the highlights of a result that it returns twice.
    const rest = next ? ask({ ...query, page: { ...next, size: total } }).items : [];
    const literal = query.input.trim().replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
    const phrase = new RegExp(`(?<!\\w)${literal}(?![\\w-])`, "gi");
    const ranked = [...first.items, ...rest]
      .map((item) => ({ item, keys: merits(sections[item.id], phrase) }))
      .sort((a, b) => b.keys.map((key, i) => key - a.keys[i]).find(Boolean) ?? 0);
    const from = query.page?.from ?? 0;
    const page = (start) => (start >= 0 && start < total ? { from: start } : undefined);
    return {
      ...first,
      items: ranked.slice(from, from + PAGE_SIZE).map(({ item }) => item),
      pagination: { total, prev: page(from - PAGE_SIZE), next: page(from + PAGE_SIZE) },
    };
  }

  self.onmessage = (event) => {
    const { type, data } = event.data;
    if (type === SETUP) sections = data.items;
    if (type === QUERY) self.postMessage({ type: RESULT, data: search(data) });
    else engine(event);
  };
}

// The search is the only worker of the site.
globalThis.Worker = class extends globalThis.Worker {
  constructor() {
    const source = [SEARCH_ENGINE, `\n(${rankResults})();`];
    super(URL.createObjectURL(new Blob(source, { type: "text/javascript" })));
  }
};
