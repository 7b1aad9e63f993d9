// Light or dark, for the console and for /docs. The system decides until the user does.

const root = document.documentElement;
root.dataset.theme = localStorage.getItem("theme") ?? "system";

export function toggleTheme() {
  const { theme } = root.dataset;
  const isDark =
    theme === "system" ? matchMedia("(prefers-color-scheme: dark)").matches : theme === "dark";
  root.dataset.theme = isDark ? "light" : "dark";
  localStorage.setItem("theme", root.dataset.theme);
}
