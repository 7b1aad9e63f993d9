// Forms a cluster of four blank nodes with the generated client, and makes the common changes.

import java.io.FileInputStream;
import java.net.http.HttpClient;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

public class Tour {
    static final ApiClient client = new ApiClient();
    static String token;

    static void expect(Object found, Object expected) {
        if (!expected.equals(found)) throw new AssertionError(found + " is not " + expected);
    }

    static Operation succeeded(OperationOrDryRun reply) {
        expect(reply.getOperation().getState(), "succeeded");
        return reply.getOperation();
    }

    static void connect(String url) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null);
        store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509")
            .generateCertificate(new FileInputStream("ca.crt")));
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        client.setHttpClientBuilder(HttpClient.newBuilder().sslContext(context));
        client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + token));
        client.updateBaseUri(url);
    }

    static void awaitReplica(String shardId) throws Exception {
        var shards = new ShardsApi(client);
        long deadline = System.currentTimeMillis() + 60_000;
        while (shards.getShard(shardId, null, null).getInSyncReplicaIds().isEmpty()) {
            if (System.currentTimeMillis() > deadline) {
                throw new AssertionError("the replica does not catch up");
            }
            Thread.sleep(200);
        }
    }

    static void form(List<String> addresses) throws Exception {
        var body = new BootstrapRequest().addresses(addresses).replicasPerShard(1);
        var cluster = new ClusterApi(client);
        succeeded(cluster.bootstrapCluster(body, null, null, "60s", null, null, null));
        var access = new AccessApi(client);
        access.setUser("deploy", new UserRequest().role("admin"), null, null, null, null);
        var request = new TokenRequest().name("deploy").user("deploy");
        token = access.createToken(request, null, null, null, null, null).getToken().getSecret();
    }

    static void migrate(Shard source, Shard target) throws Exception {
        var slots = new SlotsApi(client);
        int start = source.getSlots().get(0).getStart();
        var range = new SlotRangeInput(new SlotRange().start(start).end(start + 99));
        var body = new MigrationRequest().addSlotsItem(range).targetShardId(target.getId());
        var preview = slots.startMigration(body, true, null, null, null, null, null).getDryRun();
        expect(!preview.getSteps().isEmpty() && preview.getBlockers().isEmpty(), true);
        expect(new ShardsApi(client).getShard(target.getId(), null, null).getSlotCount(), 8192);
        var done = succeeded(slots.startMigration(body, null, null, "60s", "move", null, null));
        var read = slots.getMigration(done.getId(), null, null, null);
        expect(read.getMigration().getSlotsMoved(), 100);
    }

    /** The repetition is refused, because the shard has another primary by then. */
    static void failOver(Shard shard) throws Exception {
        awaitReplica(shard.getId());
        var shards = new ShardsApi(client);
        var body = new FailoverRequest().shardId(shard.getId())
            .expectedPrimaryId(shard.getPrimaryId());
        var done = succeeded(shards.startFailover(body, null, null, "60s", null, null, null));
        expect(done.getFailover().getPrimaryId(), shard.getReplicaIds().get(0));
        try {
            shards.startFailover(body, null, null, null, null, null, null);
            throw new AssertionError("the shard has failed over twice");
        } catch (ApiException refusal) {
            var problem = client.getObjectMapper()
                .readValue(refusal.getResponseBody(), Problem.class);
            expect(problem.getCode(), "precondition_failed");
        }
    }

    static void holdWindow(Shard shard) throws Exception {
        awaitReplica(shard.getId());
        var windows = new MaintenanceWindowsApi(client);
        var body = new MaintenanceWindowRequest().addNodeIdsItem(shard.getPrimaryId());
        var window = windows.startMaintenanceWindow(body, null, null, "60s", null, null, null)
            .getMaintenanceWindow();
        expect(window.getState(), "granted");
        windows.endMaintenanceWindow(window.getId(), null, null, null, null).getChangeResult();
        expect(windows.getMaintenanceWindow(window.getId(), null, null, null).getState(), "ended");
    }

    static void backUp() throws Exception {
        var backups = new BackupsApi(client);
        var body = new BackupRequest();
        var done = succeeded(backups.startBackup(body, null, null, "60s", null, null, null));
        expect(backups.getBackup(done.getId(), null, null).getState(), "succeeded");
    }

    /** The client must not send the fields that the second change leaves out. */
    static void changeSpec() throws Exception {
        var cluster = new ClusterApi(client);
        var first = new SpecChange().shards(2).addPreferredZonesItem("a");
        cluster.updateSpec(first, null, null, null, null);
        var second = new SpecChange().repairWaitMs(5_000L);
        var spec = cluster.updateSpec(second, null, null, null, null).getSpec();
        expect(spec.getShards(), 2);
        expect(spec.getPreferredZones(), List.of("a"));
        expect(spec.getRepairWaitMs(), 5_000L);
    }

    public static void main(String[] arguments) throws Exception {
        connect(arguments[0]);
        token = arguments[1];
        form(List.of(arguments).subList(2, arguments.length));
        var shards = new ShardsApi(client)
            .listShards(null, null, null, null, null, null, null, null, null).getShards();
        migrate(shards.get(0), shards.get(1));
        failOver(shards.get(0));
        holdWindow(shards.get(0));
        backUp();
        changeSpec();
    }
}
