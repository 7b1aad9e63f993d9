// Modal dialogs. The browser keeps the focus inside, and gives it back when Escape closes one.
// A link closes it too.

import { el } from "./dom.js";

export function openDialog(kind, label, ...content) {
  const dialog = el(
    `dialog.${kind}`,
    { ariaLabel: label, onclose: () => dialog.remove() },
    content,
  );
  dialog.addEventListener("click", ({ target }) => target.closest("a") && dialog.close());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}
