/** Splits a list into groups of neighbours for which `belongTogether` is true. */
export function groupNeighbours<T>(
  items: readonly T[],
  belongTogether: (first: T, other: T) => boolean,
): [T, ...T[]][] {
  const groups: [T, ...T[]][] = [];
  for (const item of items) {
    const last = groups.at(-1);
    if (last && belongTogether(last[0], item)) last.push(item);
    else groups.push([item]);
  }
  return groups;
}
