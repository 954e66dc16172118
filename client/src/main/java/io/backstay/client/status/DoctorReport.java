package io.backstay.client.status;

import java.time.Instant;
import java.util.List;

/**
 * A diagnosis formatted for output (docs/reference/schemas/doctor.json).
 *
 * @param findings sorted in repair order
 * @param unknown what could not be determined
 */
public record DoctorReport(Instant time, List<Finding> findings, List<String> unknown) {
  public DoctorReport {
    findings = List.copyOf(findings);
    unknown = List.copyOf(unknown);
  }
}
