// Who may use the cluster: its users and their tokens. No reply has a secret.

import { el } from "./dom.js";
import { plural } from "./format.js";
import { read } from "./live.js";
import { hasRole } from "./session.js";
import { table } from "./table.js";
import { badge, card, empty, muted, pageHead, pending, time } from "./widgets.js";

const USER_COLUMNS = [
  {
    title: "User",
    kind: "text",
    cell: ({ name, is_enabled }) => [name, " ", !is_enabled && badge("disabled")],
  },
  { title: "Role", cell: ({ role }) => role },
  {
    title: "Passwords",
    kind: "minor",
    cell: (user) =>
      user.needs_password ? plural(user.password_count, "password") : badge("not needed", "warn"),
  },
  { title: "Rules", kind: "text", cell: ({ rules }) => el("code", rules.join(" ")) },
];

const TOKEN_COLUMNS = [
  {
    title: "Token",
    kind: "text",
    cell: ({ name, is_expired }) => [name, " ", is_expired && badge("expired")],
  },
  { title: "User", kind: "words", cell: ({ user }) => user },
  { title: "Created", kind: "number.minor", cell: ({ created_at }) => time(created_at) },
  {
    title: "Expires",
    kind: "number",
    cell: ({ expires_at }) => (expires_at ? time(expires_at) : muted("never")),
  },
];

export function usersPage() {
  const head = pageHead({ title: "Users" });
  if (!hasRole("admin")) return [head, empty("Only an admin can read the users.")];
  function list(path, columns) {
    const resource = read(path, { isList: true });
    return resource.value
      ? table(columns, resource.value, { key: ({ name }) => name })
      : pending(resource);
  }
  return [
    head,
    el("section.card", list("/v1/users", USER_COLUMNS)),
    card("Tokens", {}, list("/v1/tokens", TOKEN_COLUMNS)),
  ];
}
