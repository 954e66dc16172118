package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** The findings about buckets, from what the archives report (rule Q11). */
class BucketDiagnoserTest {
  private static final Instant NOW = Instant.parse("2026-12-29T08:00:00Z");
  private static final VolumeRecord VOLUME =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(512)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build();

  private static BucketInfo.ContentCheckResult check(Duration ago, long cold, List<String> rules) {
    return new BucketInfo.ContentCheckResult(
        NOW.minus(ago), 1000, 10, 300, 0, cold, Optional.of(rules));
  }

  private static BucketInfo.UploadedVolume copy(
      Optional<BucketInfo.Damage> damage, Optional<ErrorInfo> error) {
    return new BucketInfo.UploadedVolume(
        "vol0",
        1,
        Optional.empty(),
        200,
        100,
        damage,
        Optional.empty(),
        Optional.empty(),
        error,
        Reply.RetentionInfo.NONE);
  }

  private static Reply.Volumes notified(
      Optional<BucketInfo.ContentCheckResult> check, BucketInfo.UploadedVolume... copies) {
    var usage = new BucketInfo.BillableUsage("2026-12", 1, 2, 3);
    return new Reply.Volumes(
        List.of(),
        List.of(
            new BucketInfo(
                "cloud",
                "s3://backups",
                0,
                true,
                NOW.minus(Duration.ofDays(9)),
                false,
                Optional.empty(),
                check,
                usage,
                List.of(copies),
                Map.of())));
  }

  private static List<Problem> problems(
      BucketInfo.ContentCheckResult check, BucketInfo.UploadedVolume... copies) {
    return BucketDiagnoser.diagnose(
        Map.of("a0", notified(Optional.of(check), copies)), Map.of("vol0", VOLUME), NOW);
  }

  @Test
  void aCheckThatHangsIsReportedAfterHalfADay() {
    assertThat(problems(check(Duration.ofHours(35), 0, List.of()))).isEmpty();
    assertThat(problems(check(Duration.ofHours(37), 0, List.of())))
        .extracting(Problem::id)
        .containsExactly("bucket-failing/cloud");
  }

  @Test
  void aFailingUploadIsReportedWithItsCauseAndTheStoresAdvice() {
    ErrorInfo reason =
        ErrorInfo.of(ErrorCode.BUSY, "the store is throttling requests").next("wait");
    Problem problem =
        problems(check(Duration.ZERO, 0, List.of()), copy(Optional.empty(), Optional.of(reason)))
            .getFirst();
    assertThat(problem.evidence())
        .containsExactly("a0 cannot upload vol0 to cloud: the store is throttling requests");
    assertThat(problem.remedy().manualTask().orElseThrow()).startsWith("wait.");
  }

  @Test
  void lifecycleRulesAndColdObjectsAreOneFinding() {
    assertThat(problems(check(Duration.ZERO, 2, List.of("to-glacier"))))
        .singleElement()
        .satisfies(problem ->
            assertThat(problem.summary()).contains("to-glacier", "2 objects in cold storage"));
  }

  @Test
  void onlyDamageToTheNewestPointIsRepairedByAnUpload() {
    Function<Boolean, String> command =
        ofNewest ->
            problems(
                    check(Duration.ZERO, 0, List.of()),
                    copy(
                        Optional.of(new BucketInfo.Damage(1, ofNewest, "missing")),
                        Optional.empty()))
                .getFirst()
                .remedy()
                .command();
    assertThat(command.apply(true)).isEqualTo("backstay replicate vol0 --to cloud");
    assertThat(command.apply(false)).isEmpty();
  }

  @Test
  void unknownBytesAreThoseOfNoArchiveAndAreUnknownUntilAllHaveChecked() {
    Reply.Volumes checked =
        notified(
            Optional.of(check(Duration.ZERO, 0, List.of())),
            copy(Optional.empty(), Optional.empty()));
    assertThat(
            BucketStatus.fromReplies(Map.of("a0", checked, "a1", checked))
                .getFirst()
                .unknownBytes())
        .contains(1000L - 2 * 310);
    assertThat(
            BucketStatus.fromReplies(Map.of("a0", checked, "a1", notified(Optional.empty())))
                .getFirst()
                .unknownBytes())
        .isEmpty();
  }

  @Test
  void anUploadScheduleIsLateOnlyIfNoUploadHasEnded() {
    var schedule =
        new ScheduleRecord(
            "copy",
            1,
            "*",
            "Replicate",
            Map.of("to", "cloud"),
            new ScheduleRecord.Recurrence.Every(Duration.ofHours(1)),
            false,
            NOW.minus(Duration.ofDays(1)));
    var point =
        new Point(
            0,
            NOW.minus(Duration.ofDays(5)),
            Optional.empty(),
            true,
            512,
            512,
            Point.ConsistencyProof.FROZEN);
    var local =
        new Reply.VolumeInfo(
            "vol0",
            VolumeKind.PLAIN,
            512,
            "ARCHIVED",
            1,
            1,
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.of(
                RecordFixtures.archiveInfo(
                    Optional.of(point), Optional.empty(), Optional.empty(), Optional.empty())));
    Function<Duration, List<OverdueChecker.OverdueItem>> late =
        ago -> {
          var copy =
              new BucketInfo.UploadedVolume(
                  "vol0",
                  1,
                  Optional.of(point),
                  1,
                  0,
                  Optional.empty(),
                  Optional.of(NOW.minus(ago)),
                  Optional.empty(),
                  Optional.empty(),
                  Reply.RetentionInfo.NONE);
          var replies =
              Map.of(
                  "a0",
                  new Reply.Volumes(List.of(local), notified(Optional.empty(), copy).buckets()));
          return new OverdueChecker(List.of(schedule), Map.of())
              .findOverdue(VOLUME, OverdueChecker.VolumeInfoLookup.from(replies, "vol0"), NOW);
        };
    assertThat(late.apply(Duration.ofMinutes(90))).isEmpty();
    assertThat(late.apply(Duration.ofHours(3)))
        .extracting(OverdueChecker.OverdueItem::archive)
        .containsExactly("cloud");
  }
}
