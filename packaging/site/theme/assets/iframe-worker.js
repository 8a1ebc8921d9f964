// Browsers do not start web workers on pages that were opened from a file. On such pages, this runs the search worker
// in a hidden frame instead. Material's offline plugin loads no script from the network if this file has this name.
if (location.protocol === "file:") {
  window.Worker = class extends EventTarget {
    constructor(url) {
      super();
      const frame = document.createElement("iframe");
      frame.hidden = true;
      document.body.append(frame);
      const scope = frame.contentWindow;
      scope.postMessage = data => this.dispatchEvent(new MessageEvent("message", { data }));
      const script = scope.document.createElement("script");
      script.src = new URL(url, location.href);
      this.scope = new Promise(resolve => script.addEventListener("load", () => resolve(scope)));
      scope.document.head.append(script);
    }

    postMessage(data) {
      this.scope.then(scope => scope.dispatchEvent(new MessageEvent("message", { data })));
    }
  };
}
