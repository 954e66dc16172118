/**
 * Simulates groups with continuous backup: catalog, storages, proxies and archives, with clients,
 * operators and faults. Start reading at {@link io.backstay.sim.flow.FlowWorld}.
 */
package io.backstay.sim.flow;
