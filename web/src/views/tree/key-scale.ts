// Maps keys to horizontal positions between 0 and 1.
//
// Treating keys as numbers would squeeze all keys with a long common prefix into one pixel. This
// scale instead gives each key range a width in proportion to the data that is stored in it.
//
// The n distinct first and last keys of the tables divide the axis into 2n - 1 cells: the keys
// themselves and the gaps between them. Only the total size of each table is known, so the scale
// estimates the size of the cells iteratively. In each round, every table distributes its bytes
// over its cells in proportion to their estimates from the previous round. The first estimate
// assumes that a gap holds less data the longer the common prefix of its two keys is.

const ROUNDS = 10;
// Each byte of common prefix halves the first estimate of a gap, but at most this many times.
const HALVINGS_MAX = 16;
// A single key usually holds much less data than the gap to the next one.
const KEY_CELL_WEIGHT = 0.02;
// This share of the axis is spread evenly, so that zooming in can separate any two keys.
const EVEN_SHARE = 0.03;

export interface Span {
  from: string;
  to: string;
  bytes: number;
}

/** Returns the first index below `length` for which `isBefore` is false, or `length`. */
function partitionPoint(length: number, isBefore: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the edges of cells with the given weights, from 0 to 1. */
function edgesOf(weights: Float64Array): Float64Array {
  const edges = new Float64Array(weights.length + 1);
  let total = 0;
  for (let cell = 0; cell < weights.length; cell++) edges[cell + 1] = total += weights[cell] ?? 0;
  for (let edge = 1; edge < edges.length; edge++) edges[edge] = (edges[edge] ?? 0) / total;
  return edges;
}

/** Returns the index of the first difference at or after `start`, but at most `end`. */
function firstDifference(a: string, b: string, start: number, end: number): number {
  let index = start;
  while (index < end && a.charCodeAt(index) === b.charCodeAt(index)) index++;
  return index;
}

function firstEstimate(keys: string[]): Float64Array {
  const weights = new Float64Array(Math.max(0, 2 * keys.length - 1));
  weights.fill(KEY_CELL_WEIGHT / 2 ** HALVINGS_MAX);
  const common = firstDifference(keys[0] ?? "", keys.at(-1) ?? "", 0, Infinity);
  for (let rank = 1; rank < keys.length; rank++) {
    const end = firstDifference(
      keys[rank - 1] ?? "",
      keys[rank] ?? "",
      common,
      common + HALVINGS_MAX,
    );
    weights[2 * rank - 1] = 1 / 2 ** (end - common);
  }
  return weights;
}

export class KeyScale {
  private readonly keys: string[];
  private readonly ranks = new Map<string, number>();
  private readonly edges: Float64Array;

  constructor(spans: Span[]) {
    const distinct = new Set<string>();
    for (const { from, to } of spans) distinct.add(from).add(to);
    this.keys = [...distinct].sort();
    this.keys.forEach((key, rank) => this.ranks.set(key, rank));

    const cells = spans.map((span) => ({ ...this.cellsOf(span), bytes: Math.max(span.bytes, 1) }));
    const weights = firstEstimate(this.keys);
    for (let round = 0; round < ROUNDS; round++) {
      const edges = edgesOf(weights);
      const steps = new Float64Array(edges.length);
      for (const { first, end, bytes } of cells) {
        const density = bytes / Math.max((edges[end] ?? 0) - (edges[first] ?? 0), 1e-14);
        steps[first] = (steps[first] ?? 0) + density;
        steps[end] = (steps[end] ?? 0) - density;
      }
      let density = 0;
      for (let cell = 0; cell < weights.length; cell++) {
        density += steps[cell] ?? 0;
        weights[cell] = ((edges[cell + 1] ?? 0) - (edges[cell] ?? 0)) * Math.max(density, 0);
      }
    }
    const evenEdges = edgesOf(weights.map((_, cell) => (cell % 2 ? 1 : KEY_CELL_WEIGHT)));
    this.edges = edgesOf(weights).map(
      (edge, index) => edge * (1 - EVEN_SHARE) + (evenEdges[index] ?? 0) * EVEN_SHARE,
    );
  }

  /** Returns the left and the right edge of one of the constructor's spans. */
  extent(span: Span): [number, number] {
    const { first, end } = this.cellsOf(span);
    return [this.edge(first), this.edge(end)];
  }

  /** Returns the position of any key. A key between two known keys is in the middle of the gap. */
  position(key: string): number {
    const rank = partitionPoint(this.keys.length, (index) => (this.keys[index] ?? "") < key);
    if (rank === this.keys.length) return 1;
    const cell = this.keys[rank] === key ? 2 * rank : 2 * rank - 1;
    return cell < 0 ? 0 : (this.edge(cell) + this.edge(cell + 1)) / 2;
  }

  /** Returns the first known key that ends at or after `position`, and where it starts. */
  keyAfter(position: number): { key: string; position: number } | undefined {
    const rank = partitionPoint(this.keys.length, (index) => this.edge(2 * index + 1) < position);
    const key = this.keys[rank];
    return key === undefined ? undefined : { key, position: this.edge(2 * rank) };
  }

  private cellsOf({ from, to }: Span): { first: number; end: number } {
    const first = 2 * (this.ranks.get(from) ?? 0);
    return { first, end: Math.max(first, 2 * (this.ranks.get(to) ?? 0)) + 1 };
  }

  private edge(index: number): number {
    return this.edges[index] ?? 0;
  }
}
