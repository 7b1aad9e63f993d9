// Reads the OpenAPI document.

const METHODS = ["get", "post", "put", "patch", "delete"];

export class Contract {
  constructor(document) {
    this.document = document;
    this.schemas = document.components.schemas;
    this.operations = Object.entries(document.paths).flatMap(([path, item]) =>
      METHODS.filter((method) => item[method]).map((method) => ({
        ...item[method],
        path,
        method: method.toUpperCase(),
        parameters: [...(item.parameters ?? []), ...(item[method].parameters ?? [])]
          .map((parameter) => this.resolve(parameter)),
        requestBody: this.resolve(item[method].requestBody),
      })));
    this.operations.sort((one, other) => (one.path > other.path) - (one.path < other.path));
  }

  /** The target of a `$ref`; any other value unchanged. */
  resolve(value) {
    if (!value?.$ref) return value;
    return this.resolve(value.$ref.split("/").slice(1).reduce((at, key) => at[key], this.document));
  }

  /** A schema with its reference resolved and its `allOf` merged. `name` is that of the target. */
  schema(schema = {}) {
    if (schema.$ref) return { ...this.schema(this.resolve(schema)), name: schema.$ref.split("/").pop() };
    const { allOf = [], ...own } = schema;
    return [...allOf.map((part) => this.schema(part)), own].reduce((all, part) => ({
      ...all,
      ...part,
      properties: { ...all.properties, ...part.properties },
      required: [...(all.required ?? []), ...(part.required ?? [])],
    }), {});
  }

  /** The examples of a media type, as pairs of name and value. */
  examples(media = {}) {
    if (media.example !== undefined) return [["example", media.example]];
    return Object.entries(media.examples ?? {}).map(([name, one]) => [name, this.resolve(one).value]);
  }

  /** The tags that have some of these operations, each with them. */
  groups(operations = this.operations) {
    const tags = new Map(this.document.tags.map((tag) => [tag.name, { ...tag, operations: [] }]));
    for (const operation of operations) {
      const name = operation.tags[0];
      if (!tags.has(name)) tags.set(name, { name, operations: [] });
      tags.get(name).operations.push(operation);
    }
    // A group begins with the resource that it is named after.
    for (const { name, operations } of tags.values()) {
      const isOwn = ({ path }) => path.startsWith(`/v1/${name}`);
      operations.sort((one, other) => isOwn(other) - isOwn(one));
    }
    return [...tags.values()].filter((tag) => tag.operations.length > 0);
  }

  /** The operations and the names of the schemas that contain every word of the query. */
  search(query) {
    const words = query.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = (...texts) => words.every((word) => texts.join(" ").toLowerCase().includes(word));
    const fields = (schema) => Object.keys(this.schema(schema).properties);
    return {
      operations: this.operations.filter((op) => matches(
        op.method, op.path, op.operationId, op.summary, op.description, op.tags,
        op.parameters.map((parameter) => parameter.name),
        fields(op.requestBody?.content["application/json"]?.schema))),
      schemas: words.length === 0 ? []
        : Object.keys(this.schemas).filter((name) => matches(name, fields(this.schemas[name]))),
    };
  }
}
