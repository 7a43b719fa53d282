"use strict";
// The page works without this script, but for what happens by itself: it puts in what the server sends, and answers clicks.
(() => {
  const root = document.documentElement, base = root.dataset.base;
  const find = (what, where = document) => where.querySelector(what);

  // morph makes an element as another is, and leaves alone what is the same: focus, selection and what is unfolded stay.
  function morph(have, want) {
    if (have.nodeType === Node.TEXT_NODE) {
      if (have.data !== want.data) have.data = want.data;
      return;
    }
    if (have.isEqualNode(want) || key(have) === "settings") return; // that form may show an error
    for (const a of [...have.attributes]) if (!want.hasAttribute(a.name) && a.name !== "open") have.removeAttribute(a.name);
    for (const a of want.attributes) if (have.getAttribute(a.name) !== a.value) have.setAttribute(a.name, a.value);
    fill(have, want);
  }
  const key = (n) => (n.dataset && n.dataset.key) || "";
  function fill(have, want) {
    const known = new Map([...have.childNodes].filter(key).map((n) => [key(n), n]));
    let at = have.firstChild;
    for (const w of [...want.childNodes]) {
      let h = key(w) ? known.get(key(w)) : at;
      if (h && (h.nodeName !== w.nodeName || key(h) !== key(w))) h = null;
      if (!h) {
        have.insertBefore(w, at);
        continue;
      }
      if (h === at) at = at.nextSibling;
      else have.insertBefore(h, at);
      morph(h, w);
    }
    while (at) {
      const next = at.nextSibling;
      at.remove();
      at = next;
    }
  }
  function put(where, html) {
    const t = document.createElement("template");
    t.innerHTML = html;
    fill(where, t.content);
  }

  // say tells a screen reader what has changed, once.
  let said = "";
  function say() {
    const lost = find("#head .lost"), state = find("#head .state");
    const text = lost ? lost.innerText : state ? state.dataset.say : "";
    if (said && text !== said) find("#say").textContent = text;
    said = text;
  }

  // The head is told by the server while there is a connection, and by this script while there is none.
  let stream, lostSince, heard = new Date(), beat, silence;
  function lost(text, link) {
    lostSince = lostSince || heard;
    const head = find("#head");
    let box = find(".lost", head);
    if (!box) {
      box = document.createElement("div");
      box.className = "lost";
      box.setAttribute("role", "alert");
      head.prepend(box);
    }
    const p = document.createElement("p");
    p.textContent = text.replace("%", lostSince.toLocaleTimeString());
    if (link) {
      const a = document.createElement("a");
      a.href = base + "/login";
      a.textContent = " Log in again";
      p.append(a);
    }
    box.replaceChildren(p);
    say();
  }
  const gone = "Connection lost at %. Showing the last known state. Reconnecting …";
  // A server without power closes nothing: silence is how one hears of it.
  function listen(beats = 3) {
    clearTimeout(silence);
    if (beat) silence = setTimeout(() => {
      lost(gone);
      connect();
    }, beats * beat);
  }
  function leave() {
    clearTimeout(silence);
    stream?.close();
  }
  function connect() {
    leave();
    if (document.hidden) return;
    listen(5);
    stream = new EventSource(base + "/events?parts=" + root.dataset.live);
    stream.addEventListener("alive", () => {
      heard = new Date();
      listen();
    });
    stream.onmessage = (e) => {
      const news = JSON.parse(e.data);
      lostSince = null;
      heard = new Date();
      beat = news.beat;
      listen();
      for (const p of news.parts) {
        const at = document.getElementById(p.id);
        if (at) put(at, p.html);
      }
      if (news.ended) leave();
      say();
      document.dispatchEvent(new CustomEvent("news", { detail: news.version }));
    };
    stream.onerror = async () => {
      lost(gone);
      if (stream.readyState !== EventSource.CLOSED) return; // the browser tries again
      leave();
      const answer = await fetch(base + "/alive").catch(() => null);
      if (answer && answer.status === 401) lost("Your session ended at %. Showing the last known state.", true);
      else setTimeout(connect, 1500);
    };
  }
  if (root.dataset.live) {
    say();
    connect();
    // A window that nobody sees leaves its connection to others: without TLS a browser has six.
    document.addEventListener("visibilitychange", () => connect());
    addEventListener("pagehide", leave); // to leave is no loss
    addEventListener("pageshow", (e) => e.persisted && connect());
  }

  // What is told of one object, or of the past, is asked for again when the cluster has moved: now and then, and only where somebody looks.
  let asking = false, again = false, version;
  async function follow() {
    if (!find("[data-follow]")) return;
    if (asking || document.hidden || find("#dialog").open) {
      again = true;
      return;
    }
    asking = true;
    again = false;
    const from = location.href;
    const answer = await fetch(from).catch(() => null);
    if (from !== location.href) again = true; // the search has changed
    else if (answer && !answer.redirected && (answer.ok || answer.status === 404)) {
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      fill(find("main"), find("main", page));
    }
    await new Promise((done) => setTimeout(done, 2000));
    asking = false;
    if (again) follow();
  }
  document.addEventListener("news", (e) => {
    if (version && e.detail !== version) follow();
    version = e.detail;
  });
  document.addEventListener("visibilitychange", () => again && follow());

  // refresh replaces one element with its current version. Of overlapping requests, only the latest counts.
  let latest = 0;
  async function refresh(selector) {
    const mine = ++latest;
    const answer = await fetch(location.href).catch(() => null);
    if (!answer || !answer.ok) return;
    const want = find(selector, new DOMParser().parseFromString(await answer.text(), "text/html"));
    if (mine === latest && want) fill(find(selector), want);
  }

  // A search shows its results while the user types.
  let typing;
  document.addEventListener("input", (e) => {
    const form = e.target.closest("form[data-search]");
    if (!form) return;
    clearTimeout(typing);
    typing = setTimeout(() => {
      history.replaceState(null, "", "?" + new URLSearchParams(new FormData(form)));
      refresh("#results");
    }, 200);
  });

  // A log shows its end. While it is followed it is fetched again, unless the user has scrolled up or selected text.
  async function tail() {
    const log = find("#log");
    const atEnd = log.scrollTop + log.clientHeight >= log.scrollHeight - 8;
    if (find("#follow")?.checked && atEnd && !document.hidden && getSelection().isCollapsed) {
      await refresh("#log");
      log.scrollTop = log.scrollHeight;
    }
    setTimeout(tail, 2000);
  }
  if (find("#log")) {
    find("#log").scrollTop = find("#log").scrollHeight;
    if (find("#follow")) setTimeout(tail, 2000);
  }

  // markInvalid shows an error below its field, in place of an earlier one, and reports whether the form has that field.
  function markInvalid(form, invalid) {
    find(".field-error", form)?.remove();
    find("[aria-invalid]", form)?.removeAttribute("aria-invalid");
    const field = invalid && form.elements[invalid.field];
    if (!field || field.type === "hidden") return false;
    const p = document.createElement("p");
    p.className = "field-error";
    p.setAttribute("role", "alert");
    p.textContent = invalid.error;
    field.setAttribute("aria-invalid", "true");
    field.after(p);
    field.focus();
    return true;
  }

  // Buttons ask the server what they would do, and show it in the dialog; there it is done.
  document.addEventListener("submit", async (e) => {
    const form = e.target, dialog = find("#dialog");
    if (!("ask" in form.dataset) || !dialog) return;
    e.preventDefault();
    if (form.ariaBusy === "true") return;
    form.ariaBusy = "true";
    const answer = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) }).catch(() => null);
    form.ariaBusy = "false";
    if (answer && answer.status === 401) {
      dialog.close();
      lost("Your session ended at %. Nothing was done.", true);
      return;
    }
    const text = answer ? await answer.text() : "";
    if (answer && answer.ok) dialog.innerHTML = text;
    else {
      const p = document.createElement("p"), close = document.createElement("button");
      p.textContent = answer ? text : "The server did not respond. Check the overview to see whether the action was carried out.";
      close.textContent = "Close";
      close.dataset.close = "";
      dialog.replaceChildren(p, close);
    }
    if (markInvalid(form, find("[data-field]", dialog)?.dataset)) return;
    if (!dialog.open) dialog.showModal();
    const title = find("#dialog-title");
    if (title) title.focus();
  });
  document.addEventListener("click", (e) => {
    const close = e.target.closest("[data-close]");
    if (!close) return;
    find("#dialog").close();
    if (close.dataset.close === "reload") {
      if (find("[data-follow]")) follow();
      else if (find("#text")) location.reload();
    }
  });
})();
