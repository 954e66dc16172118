package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Random;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PortBlockIT {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void portsAreAdjacentAndBelowTheRangeOfOutgoingConnections(long seed) throws Exception {
    List<Integer> ports = choose(new Random(seed), port -> true);
    assertThat(ports).as("rule K8, seed=%d", seed).hasSize(13).isSorted().doesNotHaveDuplicates();
    assertThat(ports.getFirst()).isGreaterThanOrEqualTo(PortBlock.FIRST);
    assertThat(ports.getLast()).isEqualTo(ports.getFirst() + 12).isLessThan(32_768);
  }

  @Test
  void aBlockWithAPortInUseIsSkipped() throws Exception {
    int taken = choose(new Random(1), port -> true).get(5);
    List<Integer> ports = choose(new Random(1), port -> port != taken);
    assertThat(ports).doesNotContain(taken);
  }

  /** Rule K8. */
  @Test
  void concurrentCallersGetDifferentPorts() throws Exception {
    try (PortBlock one = PortBlock.choose(13, new Random(1), port -> true);
        PortBlock two = PortBlock.choose(13, new Random(1), port -> true)) {
      assertThat(two.list()).doesNotContainAnyElementsOf(one.list());
    }
  }

  private static List<Integer> choose(Random random, IntPredicate free) throws IOException {
    try (PortBlock ports = PortBlock.choose(13, random, free)) {
      return ports.list();
    }
  }

  /** Rule U1: browsers send the web UI's secret path to this port. */
  @Test
  void onlyRootCanOpenThePortOfTheWebUi() throws Exception {
    assumeTrue(PortBlock.isPortFree(PortBlock.ROOT_FIRST), "not root");
    try (PortBlock port =
        PortBlock.choosePrivileged(new Random(1), PortBlock::isPortFree).orElseThrow()) {
      assertThat(port.list()).hasSize(1).allMatch(number -> number < 1024);
    }
    assertThat(PortBlock.choosePrivileged(new Random(1), port -> port >= 1024)).isEmpty();
  }

  @Test
  void theSearchEndsIfNoPortIsFree() {
    assertThatThrownBy(() -> PortBlock.choose(3, new Random(1), port -> false))
        .hasMessageContaining("could not find 3 consecutive free ports");
  }

  @Test
  void aPortWithAListenerIsNotFree() throws Exception {
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      assertThat(PortBlock.isPortFree(socket.getLocalPort())).isFalse();
    }
  }
}
