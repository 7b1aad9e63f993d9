// Line icons on a grid of 16 by 16.

import { el } from "./dom.js";

const RING = "M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 1 0 0-12.5";
const PATHS = {
  overview: "M2 2h5v7H2zM9.5 2H14v3.5H9.5zM2 11.5h5V14H2zM9.5 8H14v6H9.5z",
  nodes: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1",
  shards: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  latency: "M3.2 13a6.25 6.25 0 1 1 9.6 0zM8 9.5l2.5-3.5",
  zones: "M8 14.25S3.25 10 3.25 6.5a4.75 4.75 0 0 1 9.5 0C12.75 10 8 14.25 8 14.25zM8 6.5h.1",
  spec: `${RING}M8 5a3 3 0 1 0 0 6a3 3 0 1 0 0-6M8 8h.1`,
  maintenance:
    "M13.7 4.3a3.5 3.5 0 0 1-4.6 4.5L4.2 13.7 2.3 11.8l4.9-4.9a3.5 3.5 0 0 1 4.5-4.6L9.8 4.2l2 2z",
  users: "M8 2a2.75 2.75 0 1 0 0 5.5A2.75 2.75 0 1 0 8 2M2.75 14a5.25 4.25 0 0 1 10.5 0",
  keys: "M5 8a3 3 0 1 0 0 6a3 3 0 1 0 0-6M7.2 8.8L13.5 2.5M11.5 4.5l2 2M9.5 6.5L11 8",
  backups: "M2.2 9.5A6 6 0 1 0 3 4.7M2.5 2v3h3M8 5v3.25l2 1.5",
  operations: "M2 5h11l-2.5-2.5M14 11H3l2.5 2.5",
  functions: "M12 2.5c-3-1-3.5 1-4 5.5s-1 6.5-4 5.5M5 6.5h6",
  events: "M1.5 8h3l2-5 3 10 2-5h3",
  settings: "M2 4.5h12M2 11.5h12M5.5 2.5v4M10.5 9.5v4",
  audit: "M3.5 1.75h9v12.5h-9zM6 5h4M6 8h4M6 11h2",
  api: "M5 4L1.5 8 5 12M11 4l3.5 4-3.5 4",
  keyboard: "M1.5 4h13v8h-13zM5 9.5h6M4.5 6.75h.1M8 6.75h.1M11.5 6.75h.1",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9a4.5 4.5 0 1 0 0-9M10.5 10.5L14 14",
  good: `${RING}M5.25 8.25l2 2 3.5-4`,
  warn: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  bad: `${RING}M5.75 5.75l4.5 4.5M10.25 5.75l-4.5 4.5`,
  info: `${RING}M8 7.5V11M8 5v.1`,
};

export const icon = (name) =>
  el("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": true }, el("path", { d: PATHS[name] }));
