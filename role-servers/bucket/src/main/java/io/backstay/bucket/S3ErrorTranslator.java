package io.backstay.bucket;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.net.UnknownHostException;
import java.util.Objects;
import java.util.Set;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Turns the SDK's exceptions into errors that say what to do next and contain no credentials. */
record S3ErrorTranslator(BucketAddress address, BucketCredentials credentials) {
  /** The store chooses this text, and it ends up in logs and status replies. */
  private static final int FOUND_CHARACTERS_MAX = 500;

  private static final Set<String> UNKNOWN_KEYS =
      Set.of("InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken");

  private static final Set<String> WRONG_REGION =
      Set.of(
          "AuthorizationHeaderMalformed",
          "PermanentRedirect",
          "IllegalLocationConstraintException");

  /** Client errors that are caused by the network rather than the request. */
  private static final Set<String> TRANSIENT =
      Set.of("RequestTimeout", "BadDigest", "IncompleteBody", "OperationAborted");

  /**
   * Whether the store accepted the credentials but denied the request, for example because the
   * object is locked.
   */
  static boolean isDenied(Exception failure) {
    return failure instanceof S3Exception refused
        && !UNKNOWN_KEYS.contains(code(refused))
        && (refused.statusCode() == 403
            || Set.of("InvalidRequest", "ObjectLocked").contains(code(refused)));
  }

  /**
   * A version id from another store can be invalid here. The reply to a HEAD request has no code.
   */
  static boolean isMissing(S3Exception refused) {
    return refused.statusCode() == 404
        || refused.statusCode() == 400 && Set.of("", "InvalidArgument").contains(code(refused));
  }

  /**
   * For a request about one object.
   *
   * @param verb such as "download"
   */
  BucketException objectError(String verb, ObjectRef object, Exception failure) {
    if (failure instanceof S3Exception refused && !code(refused).equals("NoSuchBucket")) {
      if (isMissing(refused)) return BucketException.damaged(object, "is missing");
      if (code(refused).equals("InvalidObjectState"))
        return BucketException.damaged(
            object, "is in cold storage; thaw it with the store's tools");
    }
    return bucketError(verb + " " + object.name(), failure);
  }

  BucketException bucketError(String attempted, Exception failure) {
    ErrorInfo error =
        failure instanceof S3Exception refused ? responseError(refused) : unreachable(failure);
    String found = credentials.redact(error.found()).replaceAll("\\p{C}", "?");
    return new BucketException(
        error
            .attempted(attempted)
            .found(found.substring(0, Math.min(found.length(), FOUND_CHARACTERS_MAX))));
  }

  private ErrorInfo responseError(S3Exception refused) {
    int status = refused.statusCode();
    String code = code(refused);
    ErrorInfo error;
    if (WRONG_REGION.contains(code) || status == 301)
      error =
          ErrorInfo.of(ErrorCode.BAD_INPUT, "%s is in another region".formatted(address))
              .next("specify the bucket's region with --region");
    else if (status == 401 || status == 403 || UNKNOWN_KEYS.contains(code))
      error =
          ErrorInfo.of(ErrorCode.NOT_AUTHORISED, "%s rejects the credentials".formatted(address))
              .next("check the access key, the secret key and their permissions for the bucket");
    else if (status == 404)
      error =
          ErrorInfo.of(ErrorCode.NOT_FOUND, "the bucket of %s does not exist".formatted(address))
              .next("check the address; a new bucket must be created with the store's own tools");
    else if (status == 429 || code.equals("SlowDown"))
      error =
          ErrorInfo.of(ErrorCode.BUSY, "%s is throttling requests".formatted(address))
              .next("try again later, or slow the transfer down with --rate-limit");
    else if (status >= 500 && status != 501 || TRANSIENT.contains(code))
      error =
          ErrorInfo.of(ErrorCode.UNREACHABLE, "%s reports an error".formatted(address))
              .next("check the store, including its free space");
    else
      error =
          ErrorInfo.of(ErrorCode.UNSUPPORTED, "%s refuses the request".formatted(address))
              .next("check the bucket's settings and quota");
    String message =
        refused.awsErrorDetails() == null ? null : refused.awsErrorDetails().errorMessage();
    return error.found(
        "HTTP %d %s".formatted(status, code).strip() + (message == null ? "" : ": " + message));
  }

  private ErrorInfo unreachable(Exception failure) {
    Throwable cause = failure;
    while (cause.getCause() != null) cause = cause.getCause();
    return ErrorInfo.of(ErrorCode.UNREACHABLE, "%s is unreachable".formatted(address))
        .found(
            cause instanceof UnknownHostException
                ? "unknown host " + cause.getMessage()
                : Objects.requireNonNullElse(cause.getMessage(), cause.getClass().getSimpleName()))
        .next(
            "check the network. A store other than AWS needs --endpoint, and a private certificate authority needs --ca-file");
  }

  private static String code(S3Exception refused) {
    return refused.awsErrorDetails() == null
        ? ""
        : Objects.requireNonNullElse(refused.awsErrorDetails().errorCode(), "");
  }
}
