// Updates the live sections of a page from server-sent events, and draws the lines ("wires") between
// clients and brokers in the cluster diagram. Everything else works without this script.
"use strict";

const updateURL = document.getElementById("main").dataset.updates;

function drawWires() {
  const svg = document.querySelector(".wires");
  if (!svg) return;
  const origin = svg.getBoundingClientRect();
  const middle = box => box.top + box.height / 2 - origin.top;
  const paths = [];
  for (const client of document.querySelectorAll("[data-wires]")) {
    for (const wire of client.dataset.wires.split(" ")) {
      const [id, flows] = wire.split(":");
      const broker = document.getElementById("broker-" + id);
      if (!broker) continue;
      const [from, to] = [client, broker].map(e => e.getBoundingClientRect()).sort((a, b) => a.left - b.left);
      const x1 = from.right - origin.left, x2 = to.left - origin.left, bend = (x1 + x2) / 2;
      const path = document.createElementNS(svg.namespaceURI, "path");
      path.setAttribute("d", `M${x1} ${middle(from)} C${bend} ${middle(from)} ${bend} ${middle(to)} ${x2} ${middle(to)}`);
      path.classList.toggle("flows", flows === "true");
      paths.push(path);
    }
  }
  svg.replaceChildren(...paths);
}

// Makes the children of shown equal to the children of wanted. Only nodes that differ are replaced,
// which preserves the focus, the scroll position and the position of a screen reader.
function patch(shown, wanted) {
  const children = [...wanted.childNodes];
  children.forEach((next, i) => {
    const old = shown.childNodes[i];
    if (old?.dataset && next.dataset?.wires) old.dataset.wires = next.dataset.wires;
    if (!old) shown.append(next);
    else if (old.isEqualNode(next)) return;
    else if (old.nodeType === Node.ELEMENT_NODE && old.cloneNode().isEqualNode(next.cloneNode())) patch(old, next);
    else old.replaceWith(next);
  });
  while (shown.childNodes.length > children.length) shown.lastChild.remove();
}

function follow(pause, status) {
  let events, retry, isFinal;
  // Browsers allow only a few connections per host, so a hidden tab keeps one open only for a search.
  const isPaused = () => document.hidden && !document.querySelector(".progress") || document.body.classList.contains("paused");
  const say = (text, look) => {
    if (status.textContent !== text) status.textContent = text;
    status.className = "badge " + look;
  };
  const stop = () => {
    events?.close();
    clearTimeout(retry);
  };
  const connect = () => {
    stop();
    if (isFinal) return;
    if (isPaused()) return say("Paused", "muted");
    events = new EventSource(updateURL ?? location.pathname + location.search);
    events.onmessage = event => {
      const update = JSON.parse(event.data);
      if (update.login) return location.assign(location.pathname + (location.search || "?")); // leads to the login form
      for (const [id, html] of Object.entries(update.sections ?? {})) {
        const section = document.getElementById(id), parsed = document.createElement("template");
        parsed.innerHTML = html; // the server has escaped this HTML, as it does for a full page
        if (section) patch(section, parsed.content);
      }
      if (update.problem) say("Not up to date: " + update.problem, "warn");
      else say("Live", "good");
      drawWires();
      isFinal = pause.hidden = status.hidden = Boolean(update.last);
      if (isFinal || isPaused()) connect();
    };
    events.onerror = () => {
      stop();
      say("Not connected", "bad");
      retry = setTimeout(connect, 3000);
    };
  };
  pause.hidden = false;
  pause.onclick = () => {
    pause.textContent = document.body.classList.toggle("paused") ? "Resume" : "Pause";
    connect();
  };
  document.addEventListener("visibilitychange", connect);
  addEventListener("pageshow", connect);
  addEventListener("pagehide", stop);
}

// Puts a long search into the address, so that going back from a record finds the matches again.
// Reloading the page searches anew.
function rememberSearch() {
  const query = new URLSearchParams(location.search);
  if (!query.has("search")) {
    if (document.querySelector(".progress")) history.replaceState(null, "", updateURL);
  } else if (performance.getEntriesByType("navigation")[0]?.type === "reload") {
    query.delete("search");
    query.delete("stop");
    location.replace("?" + query);
  }
}

// A typed offset or time counts over the list beside it. So a choice that takes neither clears it.
function clearUnusedPosition({target}) {
  const isPosition = target.querySelector("option[value=offset]");
  if (isPosition && !["offset", "time"].includes(target.value)) target.form.elements.at.value = "";
}

addEventListener("change", clearUnusedPosition);
if (updateURL) rememberSearch();
addEventListener("resize", drawWires);
drawWires();
if (document.getElementById("pause")) follow(document.getElementById("pause"), document.getElementById("status"));
