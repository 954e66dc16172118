package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"

	"github.com/labstack/echo/v4"
)

// The console links to a run as /open#namespace=N&workflow=W&run=R, without the secret path. The page at /open continues to
// the run if the browser has opened the web UI before. The browser keeps the secret path in local storage, which belongs to one host and
// port. A cookie would also be sent to every other port of the host.
const linkPath = "/open"

const rememberScript = `<script>localStorage.setItem("backstay.path", location.pathname.split("/")[1])</script>`

// Any page can link here, so the fragment can select only the history of a run.
const linkScript = `
async function follow() {
  const secret = localStorage.getItem("backstay.path");
  if (!secret || !(await fetch("/" + secret + "/")).ok) return false;
  const wanted = new URLSearchParams(location.hash.slice(1));
  const parts = ["namespace", "workflow", "run"].map((name) => encodeURIComponent(wanted.get(name) ?? ""));
  const isRun = parts.every((part) => !/^\.*$/.test(part));
  location.replace("/" + secret + (isRun ? ["/namespaces", parts[0], "workflows", parts[1], parts[2], "history"].join("/") : "/"));
  return true;
}
follow().catch(() => false).then((isFollowed) => { document.querySelector("main").hidden = isFollowed; });
`

const linkStyle = `body { font: 1rem/1.5 system-ui, sans-serif; max-width: 36rem; margin: 3rem auto; padding: 0 1rem }`

const linkPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Open Temporal's web UI</title>
<style>` + linkStyle + `</style>
<main hidden>
<h1>Open Temporal's web UI first</h1>
<p>The web UI has an operator's rights, so its address is secret. This browser does not know the address yet.</p>
<ol>
<li>On the group's first host, run <code>backstay status</code>.</li>
<li>Open the address after "web UI" in this browser.</li>
<li>Reload this page. From then on, links from the console lead straight to the run.</li>
</ol>
</main>
<script>` + linkScript + `</script>
</html>
`

func serveLink(w http.ResponseWriter) {
	header := w.Header()
	header.Set("Content-Type", "text/html; charset=utf-8")
	header.Set("Content-Security-Policy", fmt.Sprintf(
		"default-src 'none'; script-src %s; style-src %s; connect-src 'self'; base-uri 'none'; frame-ancestors 'none'",
		hashSource(linkScript), hashSource(linkStyle)))
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("Referrer-Policy", "no-referrer")
	_, _ = io.WriteString(w, linkPage)
}

func hashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// Appends rememberScript to the web UI's only page, which is served for every path that has no other route.
func remember(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		err := next(c)
		if err == nil && c.Path() == "/*" && c.Request().Method == http.MethodGet {
			_, err = io.WriteString(c.Response(), rememberScript)
		}
		return err
	}
}
