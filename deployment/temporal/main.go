// Temporal as one program: a group's own server with its web UI ("serve FILE"), a server of a cluster on PostgreSQL ("cluster FILE"), and
// its command line, for everything else.
//
// A group's own server is for its members only. Every port demands a certificate, also those that Temporal's own services use among
// themselves, and the authorizer lets in operators and workers. Temporal's HTTP API is off.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"syscall"
	_ "time/tzdata" // where the machine has none

	"github.com/temporalio/cli/temporalcli"
	"go.temporal.io/server/temporal"
	"golang.org/x/net/netutil"
)

// Anybody on this machine can connect, and says nothing for ten seconds at most.
const uiConnections = 256

func main() {
	if len(os.Args) == 3 && (os.Args[1] == "serve" || os.Args[1] == "cluster") {
		run := serve
		if os.Args[1] == "cluster" {
			run = serveCluster
		}
		if err := run(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, "temporal:", err)
			os.Exit(1)
		}
		return
	}
	temporalcli.Version += "-backstay" // tells it from Temporal's own build, which cannot "serve"
	temporalcli.Execute(context.Background(), temporalcli.CommandOptions{})
}

// Serves until it is interrupted.
func serve(file string) error {
	syscall.Umask(0o077)
	log.SetOutput(io.Discard) // the UI tells each use of its certificate
	settings, err := readSettings(file)
	if err != nil {
		return err
	}
	options, err := serverOptions(settings)
	if err != nil {
		return err
	}
	server, err := temporal.NewServer(append(options, temporal.InterruptOn(temporal.InterruptCh()))...)
	if err != nil {
		return err
	}
	if settings.UI != "" {
		ui, err := newUI(settings)
		if err != nil {
			return err
		}
		listener, err := net.Listen("tcp", ui.Addr)
		if err != nil {
			return err
		}
		go func() {
			fmt.Fprintln(os.Stderr, "temporal: the web UI ended:", ui.Serve(netutil.LimitListener(listener, uiConnections)))
			os.Exit(1)
		}()
	}
	return server.Start()
}

// Serves until it is interrupted.
func serveCluster(file string) error {
	syscall.Umask(0o077)
	log.SetOutput(io.Discard)
	options, err := clusterOptions(file)
	if err != nil {
		return err
	}
	server, err := temporal.NewServer(append(options, temporal.InterruptOn(temporal.InterruptCh()))...)
	if err != nil {
		return err
	}
	return server.Start()
}
