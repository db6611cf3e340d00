import com.zaxxer.hikari.HikariDataSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jobrunr.configuration.JobRunr;
import org.jobrunr.jobs.lambdas.JobRequest;
import org.jobrunr.jobs.lambdas.JobRequestHandler;
import org.jobrunr.jobs.states.StateName;
import org.jobrunr.scheduling.JobRequestScheduler;
import org.jobrunr.server.BackgroundJobServerConfiguration;
import org.jobrunr.storage.StorageProvider;
import org.jobrunr.storage.StorageProviderUtils.DatabaseOptions;
import org.jobrunr.storage.sql.postgres.PostgresStorageProvider;

/** JobRunr's producer and worker. Its free edition has one queue, so each gets its own tables. */
public final class WithJobRunr extends Load {
  /** Unlike a lambda, a request needs no analysis of bytecode. */
  public record Request(Data data) implements JobRequest {
    @Override
    public Class<Handler> getJobRequestHandler() {
      return Handler.class;
    }
  }

  /** JobRunr creates one for each job. */
  public static final class Handler implements JobRequestHandler<Request> {
    @Override
    public void run(Request request) {
      ran(request.data());
    }
  }

  private static final int POLL_SECONDS = 5; // The shortest that JobRunr allows.

  private final HikariDataSource pool = new HikariDataSource();
  private final Map<String, StorageProvider> stores = new ConcurrentHashMap<>();
  private final Map<String, JobRequestScheduler> schedulers = new ConcurrentHashMap<>();

  private WithJobRunr() {
    pool.setJdbcUrl("jdbc:postgresql://" + System.getenv("ADDRESS")
        + "/postgres?user=postgres&sslmode=disable");
    pool.setMaximumPoolSize(32);
    pool.setMinimumIdle(1);
  }

  public static void main(String[] args) throws Exception {
    new WithJobRunr().run();
  }

  @Override
  void prepare(String queue) {
    stores.put(queue, new PostgresStorageProvider(pool, queue + "_", DatabaseOptions.CREATE));
  }

  @Override
  void add(String queue, Data job) {
    scheduler(queue).enqueue(new Request(job));
  }

  @Override
  void addMany(String queue, List<Data> jobs) {
    scheduler(queue).enqueue(jobs.stream().map(Request::new));
  }

  @Override
  long left(String queue) {
    return Stream.of(StateName.SCHEDULED, StateName.ENQUEUED, StateName.PROCESSING,
        StateName.FAILED).mapToLong(store(queue)::countJobs).sum();
  }

  @Override
  void work(String queue, int concurrency, int prefetch) {
    var server = BackgroundJobServerConfiguration.usingStandardBackgroundJobServerConfiguration()
        .andWorkerCount(concurrency).andPollIntervalInSeconds(POLL_SECONDS);
    JobRunr.configure().useStorageProvider(store(queue)).useBackgroundJobServer(server)
        .initialize();
  }

  private StorageProvider store(String queue) {
    return stores.computeIfAbsent(queue,
        name -> new PostgresStorageProvider(pool, name + "_", DatabaseOptions.NO_VALIDATE));
  }

  private JobRequestScheduler scheduler(String queue) {
    return schedulers.computeIfAbsent(queue, name ->
        JobRunr.configure().useStorageProvider(store(name)).initialize().getJobRequestScheduler());
  }
}
