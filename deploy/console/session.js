// Who uses the console, and the page that asks for a token.

import { request, token } from "./api.js";
import { el } from "./dom.js";
import { redraw, reset } from "./live.js";

const ROLES = ["none", "viewer", "operator", "admin"];

/** `identity` is the reply of `/v1/whoami`, or null. `refusal` says why there is none. */
export const session = { identity: null, refusal: null, isChecked: false };

export const hasRole = (role) => ROLES.indexOf(session.identity?.role) >= ROLES.indexOf(role);

/** Tries the token of this tab. Without one, a certificate or an open cluster may let us in. */
export async function logIn() {
  try {
    session.identity = await request("/v1/whoami");
    if (!hasRole("viewer")) {
      logOut(`${session.identity.user} has no role. The console needs at least the viewer role.`);
    }
  } catch (error) {
    if (error.status === 401) {
      logOut(token.get() && error.message);
    } else {
      // The token may be good, so a reload tries it again.
      session.refusal = error.message;
    }
  }
  session.isChecked = true;
  redraw();
}

export function logOut(refusal = null) {
  token.clear();
  Object.assign(session, { identity: null, refusal });
  document.querySelector("dialog")?.close();
  reset();
}

export function loginPage() {
  function onsubmit(event) {
    event.preventDefault();
    token.set(event.target.elements.token.value.trim());
    logIn();
  }
  return el(
    "main.login",
    el(
      "form.card",
      { onsubmit },
      el("img", { src: "/console/icon.svg", alt: "" }),
      el("h1", "ember-cluster"),
      el("p.muted", location.host),
      el(
        "label.field",
        "Token",
        el("input", {
          name: "token",
          type: "password",
          required: true,
          autofocus: true,
          autocomplete: "off",
          pattern: "\\s*[!-~]+\\s*",
          title: "A token consists of ASCII characters without spaces.",
        }),
      ),
      session.refusal && el("p.notice.bad", { role: "alert" }, session.refusal),
      el("button.primary", "Log in"),
      el(
        "p.hint",
        "Use the bootstrap token, or one from ",
        el("code", "emberctl token create"),
        ". The token is stored only in this browser tab.",
      ),
    ),
  );
}
