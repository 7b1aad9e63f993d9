// Markdown, JSON and badges as elements.

import { el } from "../console/dom.js";

/** One line of Markdown: code, bold and italics. A link keeps only its text. */
export function inline(text = "") {
  const parts = text.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1").split(/(`[^`]+`|\*\*[^*]+\*\*|\*\w[^*]*\*)/);
  return parts.map((part, index) => {
    if (index % 2 === 0) return part;
    if (part.startsWith("`")) return el("code", part.slice(1, -1));
    return part.startsWith("**") ? el("strong", part.slice(2, -2)) : el("em", part.slice(1, -1));
  });
}

/** Paragraphs and lists of Markdown. */
export function prose(text = "") {
  return text.split("\n\n").filter(Boolean).map((block) =>
    block.startsWith("- ")
      ? el("ul", block.slice(2).split("\n- ").map((item) => el("li", inline(item))))
      : el("p", inline(block)));
}

/** Indents and colours JSON. It works on the text, because a parser would round large integers. */
export function json(text) {
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g) ?? [];
  const block = el("pre.json");
  let depth = 0;
  const newline = () => "\n" + "  ".repeat(Math.min(Math.max(depth, 0), 32));
  tokens.forEach((token, index) => {
    if (token === "{" || token === "[") {
      depth += 1;
      block.append(token + newline());
    } else if (token === "}" || token === "]") {
      depth -= 1;
      block.append(newline() + token);
    } else if (token === ",") {
      block.append(token + newline());
    } else if (token === ":") {
      block.append(": ");
    } else {
      const kind = tokens[index + 1] === ":" ? "key" : token[0] === '"' ? "string" : "literal";
      block.append(el(`span.${kind}`, token));
    }
  });
  return block;
}

export const methodBadge = (method) => el(`span.method.${method.toLowerCase()}`, method);

export const statusBadge = (status) => el(`span.status.s${String(status)[0]}`, String(status));
