package main

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/server/common/authorization"
	"go.temporal.io/server/common/cluster"
	"go.temporal.io/server/common/config"
	"go.temporal.io/server/common/dynamicconfig"
	"go.temporal.io/server/common/log"
	"go.temporal.io/server/common/membership/static"
	sqliteplugin "go.temporal.io/server/common/persistence/sql/sqlplugin/sqlite"
	"go.temporal.io/server/common/primitives"
	"go.temporal.io/server/schema/sqlite"
	"go.temporal.io/server/temporal"
)

// The name is in the state file, as "temporal server start-dev" wrote it.
const clusterName = "active"

func serverOptions(settings *Settings) ([]temporal.ServerOption, error) {
	database, err := openState(settings)
	if err != nil {
		return nil, err
	}
	services, hosts, err := places(settings)
	if err != nil {
		return nil, err
	}
	internal, err := newInternalTLS()
	if err != nil {
		return nil, err
	}
	cfg := &config.Config{
		Services: services,
		Persistence: config.Persistence{
			DefaultStore: "state", VisibilityStore: "state", NumHistoryShards: 1,
			DataStores: map[string]config.DataStore{"state": {SQL: database}},
		},
		ClusterMetadata: &cluster.Config{
			FailoverVersionIncrement: 10, MasterClusterName: clusterName, CurrentClusterName: clusterName,
			ClusterInformation: map[string]cluster.ClusterInformation{
				clusterName: {Enabled: true, InitialFailoverVersion: 1, RPCAddress: settings.own()}},
		},
		DCRedirectionPolicy: config.DCRedirectionPolicy{Policy: "noop"},
		Archival: config.Archival{
			History: config.HistoryArchival{State: "disabled"}, Visibility: config.VisibilityArchival{State: "disabled"}},
		NamespaceDefaults: config.NamespaceDefaults{Archival: config.ArchivalNamespaceDefaults{
			History: config.HistoryArchivalNamespaceDefaults{State: "disabled"}, Visibility: config.VisibilityArchivalNamespaceDefaults{State: "disabled"}}},
	}
	cfg.Global.Membership = config.Membership{MaxJoinDuration: 30 * time.Second, BroadcastAddress: "127.0.0.1"}
	cfg.Global.TLS = config.RootTLS{
		Internode: internal,
		Frontend: config.GroupTLS{
			Server: config.ServerTLS{CertFile: settings.Certificate, KeyFile: settings.Key,
				ClientCAFiles: []string{settings.Authority}, RequireClientAuth: true},
			Client: config.ClientTLS{ServerName: settings.Name, RootCAFiles: []string{settings.Authority}},
		},
		RefreshInterval: time.Hour, // certificates are renewed while the server runs
	}
	logger := log.NewZapLogger(log.BuildZapLogger(log.Config{Stdout: true, Level: "warn"}))
	roster, err := newRoster(settings.Members, cfg.Global.TLS, logger)
	if err != nil {
		return nil, err
	}
	return []temporal.ServerOption{
		temporal.WithConfig(cfg),
		temporal.ForServices(temporal.Services),
		temporal.WithStaticHosts(hosts), // no gossip, so no ports for it
		temporal.WithLogger(logger),
		temporal.WithTLSConfigFactory(roster),
		temporal.WithClaimMapper(func(*config.Config) authorization.ClaimMapper { return members{} }),
		temporal.WithAuthorizer(members{}),
		temporal.WithDynamicConfigClient(dynamicconfig.StaticClient{
			dynamicconfig.ForceSearchAttributesCacheRefreshOnRead.Key():      true,
			dynamicconfig.FrontendPersistenceMaxQPS.Key():                    10_000,
			dynamicconfig.HistoryPersistenceMaxQPS.Key():                     45_000,
			dynamicconfig.FrontendMaxNamespaceVisibilityRPSPerInstance.Key(): 100,
			dynamicconfig.HistoryCacheHostLevelMaxSize.Key():                 8096,
		}),
	}, nil
}

func openState(settings *Settings) (*config.SQL, error) {
	database := &config.SQL{PluginName: sqliteplugin.PluginName, DatabaseName: settings.State,
		ConnectAttributes: map[string]string{"mode": "rwc"}}
	if _, err := os.Stat(settings.State); os.IsNotExist(err) {
		if err := sqlite.SetupSchema(database); err != nil {
			return nil, fmt.Errorf("making %s: %w", settings.State, err)
		}
	}
	attributes := map[string]enums.IndexedValueType{}
	for _, name := range settings.SearchAttributes {
		attributes[name] = enums.INDEXED_VALUE_TYPE_KEYWORD
	}
	namespace, err := sqlite.NewNamespaceConfig(clusterName, settings.Namespace, false, attributes)
	if err != nil {
		return nil, err
	}
	if err := sqlite.CreateNamespaces(database, namespace); err != nil {
		return nil, fmt.Errorf("making namespace %s in %s: %w", settings.Namespace, settings.State, err)
	}
	return database, nil
}

// Members call the frontend. All other services are for this process, at any free port of the loopback interface.
func places(settings *Settings) (map[string]config.Service, map[primitives.ServiceName]static.Hosts, error) {
	services := map[string]config.Service{}
	hosts := map[primitives.ServiceName]static.Hosts{}
	for _, name := range temporal.Services {
		its, listen := settings.own(), settings.Address
		if name != string(primitives.FrontendService) {
			free, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return nil, nil, err
			}
			defer free.Close() // when all have one, so that each gets its own
			its = free.Addr().String()
			listen = its
		}
		host, port, err := net.SplitHostPort(listen)
		if err != nil {
			return nil, nil, fmt.Errorf("address %q: %w", listen, err)
		}
		number, err := strconv.Atoi(port)
		if err != nil {
			return nil, nil, fmt.Errorf("address %q: %w", listen, err)
		}
		services[name] = config.Service{RPC: config.RPC{GRPCPort: number, BindOnIP: host}}
		hosts[primitives.ServiceName(name)] = static.SingleLocalHost(its)
	}
	return services, hosts, nil
}
