// Fills in the token of a login link, /web/login#token=TOKEN. Browsers send the fragment neither to the server
// nor as a referrer. The form is not submitted automatically: otherwise, any site could log the user in with a
// token of its choice.
"use strict";
const linkToken = new URLSearchParams(location.hash.slice(1)).get("token"), tokenInput = document.getElementById("token");
if (linkToken && tokenInput) {
  history.replaceState(null, "", location.pathname + location.search);
  tokenInput.value = linkToken;
  document.getElementById("from-link").hidden = false;
  tokenInput.form.querySelector("button").focus();
} else {
  document.querySelector(".login .field input")?.focus();
}
