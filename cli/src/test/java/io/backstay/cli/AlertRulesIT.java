package io.backstay.cli;

import io.backstay.fake.Prerequisites;
import io.backstay.nbd.NbdTools;
import org.junit.jupiter.api.Test;

/** {@link ServingCommandsIT} checks that real servers expose the metrics that the rules use. */
class AlertRulesIT {
  @Test
  void promtoolAcceptsTheRulesAndTheirUnitTestsPass() throws Exception {
    Prerequisites.requirePrograms("promtool");

    NbdTools.run("promtool", "check", "config", file("prometheus.yml"));
    NbdTools.run("promtool", "test", "rules", file("alerts-test.yml"));
  }

  private static String file(String name) {
    return MonitoringFiles.DIRECTORY.resolve(name).toString();
  }
}
