package main

import (
	"crypto/subtle"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	uiconfig "github.com/temporalio/ui-server/v2/server/config"
	"github.com/temporalio/ui-server/v2/server/route"
	"github.com/temporalio/ui-server/v2/ui"
)

// The web UI acts as an operator. A browser has no certificate, so the UI answers only below a path that nobody else knows, and only to
// pages of its own. The exceptions are renderPath and the page in link.go, which contain no secret.
func newUI(settings *Settings) (*http.Server, error) {
	place, err := url.Parse(settings.UI)
	if err != nil || len(place.Path) < 17 {
		return nil, fmt.Errorf("the address of the web UI has no secret path")
	}
	provider, err := uiconfig.NewConfigProviderWithRefresh(&uiconfig.Config{
		TemporalGRPCAddress: settings.own(), EnableUI: true, PublicPath: place.Path, DefaultNamespace: settings.Namespace, HideLogs: true,
		TLS: uiconfig.TLS{CaFile: settings.Authority, CertFile: settings.Certificate, KeyFile: settings.Key,
			ServerName: settings.Name, EnableHostVerification: true}})
	if err != nil {
		return nil, err
	}
	pages := echo.New()
	pages.Use(middleware.Recover(), middleware.Gzip(), middleware.Secure(), remember)
	pages.Pre(route.PublicPath(place.Path))
	if err := route.SetAPIRoutes(pages, provider, nil); err != nil {
		return nil, err
	}
	assets, err := ui.Assets()
	if err != nil {
		return nil, err
	}
	local, err := fs.Sub(assets, "local")
	if err != nil {
		return nil, err
	}
	if err := route.SetUIRoutes(pages, place.Path, local); err != nil {
		return nil, err
	}
	route.SetRenderRoute(pages, "") // the details of runs
	go func() {
		for now := range time.Tick(24 * time.Hour) { // the UI reads a renewed certificate only if its key looks new, too
			_ = os.Chtimes(settings.Key, now, now)
		}
	}()
	return &http.Server{Addr: place.Host, Handler: guard(place, pages), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}, nil
}

const renderPath = "/render"

// Whoever forwards the port may call it by another name.
func guard(place *url.URL, pages http.Handler) http.Handler {
	prefix := []byte(place.Path + "/")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == linkPath {
			serveLink(w)
			return
		}
		// The UI shows the details of a run in a frame from this fixed path. The page only formats the text in its own address, and
		// runs no scripts.
		if r.URL.EscapedPath() == renderPath && r.Header.Get("Sec-Fetch-Site") != "cross-site" {
			pages.ServeHTTP(w, r)
			return
		}
		path := []byte(r.URL.Path + "/")
		origin, err := url.Parse(r.Header.Get("Origin"))
		foreign := err != nil || (origin.String() != "" && origin.Host != r.Host)
		if foreign || len(path) < len(prefix) || subtle.ConstantTimeCompare(path[:len(prefix)], prefix) != 1 {
			http.NotFound(w, r)
			return
		}
		if r.URL.Path == place.Path {
			http.Redirect(w, r, string(prefix), http.StatusFound)
			return
		}
		w.Header().Set("Referrer-Policy", "no-referrer")
		pages.ServeHTTP(w, r)
	})
}
