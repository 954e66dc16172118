package io.backstay.cli.doctor;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

final class DiagnosisFormatter {
  /** A server may have many volumes; listing a few is enough to show the impact. */
  private static final int VOLUMES_MAX = 10;

  private DiagnosisFormatter() {}

  static String format(DoctorReport diagnosis) {
    List<String> lines = new ArrayList<>();
    int number = diagnosis.findings().size();
    lines.add(
        switch (number) {
          case 0 -> "nothing is wrong";
          case 1 -> "1 finding";
          default -> number + " findings; start with the first one";
        });
    for (Finding finding : diagnosis.findings()) {
      lines.add("");
      lines.addAll(lines(finding));
    }
    if (!diagnosis.unknown().isEmpty()) {
      lines.add("");
      lines.add("could not check:");
      diagnosis.unknown().forEach(check -> lines.add("  " + UnitFormat.localizeTimes(check)));
    }
    return String.join("\n", lines);
  }

  private static List<String> lines(Finding finding) {
    List<String> lines = new ArrayList<>();
    String about = finding.volume().or(finding::server).orElse("group");
    lines.add(
        "%s: %s%s"
            .formatted(
                about,
                finding.kind(),
                finding.since().map(at -> " since " + UnitFormat.time(at)).orElse("")));
    for (String evidence : finding.evidence()) add(lines, "found", Optional.of(evidence));
    for (Finding.RejectedRemedy remedy : finding.ruledOut())
      add(lines, "not", Optional.of("%s: %s".formatted(remedy.remedy(), remedy.reason())));
    add(lines, "loses", finding.loses());
    add(lines, "first", finding.first());
    add(lines, "next", finding.next());
    List<Finding.ServerLossRemedy> otherwise = finding.otherwise();
    if (!otherwise.isEmpty()) lines.add("  if it is permanently lost:");
    for (Finding.ServerLossRemedy lossRemedy :
        otherwise.subList(0, Math.min(VOLUMES_MAX, otherwise.size())))
      lines.add(
          "    %s: %s; loses: %s"
              .formatted(
                  lossRemedy.volume(),
                  lossRemedy
                      .next()
                      .orElse(
                          lossRemedy.loses().isPresent() ? "no command helps" : "nothing to do"),
                  lossRemedy.loses().map(UnitFormat::localizeTimes).orElse("nothing")));
    if (otherwise.size() > VOLUMES_MAX)
      lines.add("    and %d more volumes: -o json".formatted(otherwise.size() - VOLUMES_MAX));
    return lines;
  }

  private static void add(List<String> lines, String word, Optional<String> text) {
    text.ifPresent(
        value -> lines.add("  %-7s%s".formatted(word + ":", UnitFormat.localizeTimes(value))));
  }
}
