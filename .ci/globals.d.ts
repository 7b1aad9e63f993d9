// What our JavaScript may use, but Debian 12's TypeScript 4.8 does not know.

interface Array<T> {
  findLast(predicate: (value: T, index: number) => unknown): T | undefined;
  findLastIndex(predicate: (value: T, index: number) => unknown): number;
  toReversed(): T[];
  toSorted(compare?: (a: T, b: T) => number): T[];
}

interface MapConstructor {
  groupBy<K, T>(items: Iterable<T>, key: (item: T, index: number) => K): Map<K, T[]>;
}

interface ObjectConstructor {
  groupBy<K extends PropertyKey, T>(
    items: Iterable<T>,
    key: (item: T, index: number) => K,
  ): Partial<Record<K, T[]>>;
}

// Only some packages of Node.js include its types. Leaving its API untyped gives every machine the
// same result.
declare module "node:*";
declare const Buffer: any;
declare const __dirname: string;
declare const process: any;
