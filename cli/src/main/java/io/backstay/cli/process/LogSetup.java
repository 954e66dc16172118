package io.backstay.cli.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.PatternLayout;
import ch.qos.logback.classic.encoder.JsonEncoder;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.pattern.CompositeConverter;
import ch.qos.logback.core.rolling.FixedWindowRollingPolicy;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.spi.ContextAwareBase;
import ch.qos.logback.core.util.Duration;
import ch.qos.logback.core.util.FileSize;
import io.backstay.cli.terminal.TerminalEscaper;
import java.io.File;
import java.util.Optional;

/**
 * Configures logging for this process; Logback finds this class as a service. A command logs
 * nothing unless BACKSTAY_DEBUG is set. A server logs to stdout or to the file passed to {@link
 * #configureForServer}. The format is text, or JSON with BACKSTAY_LOG=json. Each line includes the
 * volume and operation, if any.
 */
public final class LogSetup extends ContextAwareBase implements Configurator {
  private static final String FILE = "backstay.log.file";
  private static final String SERVER = "backstay.log.server";

  private static final int OLDER_FILES = 3;

  private static final long FILE_BYTES_MAX = 8L << 20;

  /** The empty {} is needed because Logback treats % right after a parenthesis as literal text. */
  private static final String PATTERN =
      "%d{yyyy-MM-dd'T'HH:mm:ss.SSS'Z',UTC} %-5level "
          + "%printable(%replace(%X{volume} %X{operation} ){'^ +',''}%logger{0}: %msg){}%thrown";

  /**
   * Sets up the log of a server. Call before anything is logged.
   *
   * @param file the log file, which is rotated by size
   */
  public static void configureForServer(Optional<String> file) {
    System.setProperty(SERVER, "true");
    file.ifPresent(name -> System.setProperty(FILE, name));
  }

  /** Turns logging off, so that Logback is not even loaded. Call before anything is logged. */
  public static void disable() {
    System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
    System.setProperty("slf4j.internal.verbosity", "WARN");
    // Otherwise, Netty would use the JDK's loggers, which print to stderr.
    System.setProperty("java.util.logging.config.file", "/dev/null");
  }

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    boolean server = Boolean.getBoolean(SERVER);
    boolean debug = System.getenv("BACKSTAY_DEBUG") != null;
    var root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
    root.setLevel(server ? Level.INFO : debug ? Level.DEBUG : Level.OFF);
    // At debug level, the S3 client would log the headers of its requests, with the access key.
    context.getLogger("software.amazon.awssdk").setLevel(server ? Level.ERROR : Level.OFF);
    if (server) {
      for (String chatty : new String[] {"io.netty", "io.grpc", "io.temporal"}) {
        context.getLogger(chatty).setLevel(Level.WARN);
      }
      // Ratis warns about every failed call. The catalog logs the changes that matter.
      context
          .getLogger("org.apache.ratis")
          .setLevel(System.getenv("BACKSTAY_DEBUG") == null ? Level.ERROR : Level.INFO);
      // These quote each malformed request, so anybody could flood a gateway's log.
      for (String parser :
          new String[] {"org.eclipse.jetty.http", "org.eclipse.jetty.util.HostPort"}) {
        context.getLogger(parser).setLevel(Level.ERROR);
      }
    }
    if (server || debug) root.addAppender(appender(context, server));
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  private static Appender<ILoggingEvent> appender(LoggerContext context, boolean server) {
    String file = System.getProperty(FILE);
    if (file != null) return rollingAppender(context, file);
    ConsoleAppender<ILoggingEvent> console = new ConsoleAppender<>();
    console.setContext(context);
    console.setTarget(server ? "System.out" : "System.err");
    console.setEncoder(encoder(context));
    console.start();
    return console;
  }

  static Appender<ILoggingEvent> rollingAppender(LoggerContext context, String file) {
    RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
    appender.setContext(context);
    appender.setFile(file);
    FixedWindowRollingPolicy names = new FixedWindowRollingPolicy();
    names.setContext(context);
    names.setParent(appender);
    names.setFileNamePattern(file + ".%i");
    names.setMinIndex(1);
    names.setMaxIndex(OLDER_FILES);
    names.start();
    SizeBasedTriggeringPolicy<ILoggingEvent> size = new SizeBasedTriggeringPolicy<>();
    size.setContext(context);
    size.setMaxFileSize(new FileSize(FILE_BYTES_MAX));
    // By default, Logback checks the size only once a minute, however much is written.
    size.setCheckIncrement(Duration.buildByMilliseconds(0));
    size.start();
    appender.setRollingPolicy(names);
    appender.setTriggeringPolicy(size);
    appender.setEncoder(encoder(context));
    appender.addFilter(new LowDiskLogFilter(new File(file)));
    appender.start();
    return appender;
  }

  private static Encoder<ILoggingEvent> encoder(LoggerContext context) {
    if ("json".equalsIgnoreCase(System.getenv("BACKSTAY_LOG"))) {
      JsonEncoder json = new JsonEncoder();
      json.setContext(context);
      json.start();
      return json;
    }
    return textEncoder(context);
  }

  /** Escapes messages, which may contain untrusted text such as run ids. */
  private static final class EscapingConverter extends CompositeConverter<ILoggingEvent> {
    @Override
    protected String transform(ILoggingEvent event, String message) {
      return TerminalEscaper.escapeLine(message);
    }
  }

  static Encoder<ILoggingEvent> textEncoder(LoggerContext context) {
    PatternLayout layout = new PatternLayout();
    layout.setContext(context);
    layout.getInstanceConverterMap().put("thrown", ExceptionLogConverter::new);
    layout.getInstanceConverterMap().put("printable", EscapingConverter::new);
    layout.setPattern(PATTERN);
    layout.start();
    LayoutWrappingEncoder<ILoggingEvent> text = new LayoutWrappingEncoder<>();
    text.setContext(context);
    text.setLayout(layout);
    text.start();
    return text;
  }
}
