// Plays five brokers against a new controller, and writes its answers and the partition after each step.
//   tests/peers/kafka node c 14000 controller 100 AAAAAAAAAAAAAAAAAAAAxA 100@127.0.0.1:14000 broker.session.timeout.ms=4000 auto.leader.rebalance.enable=false
//   tests/peers/kafka restart c
//   java -cp "$(tests/peers/kafka jars)/*" Controller.java 14000 AAAAAAAAAAAAAAAAAAAAxA "$(tests/peers/kafka dir c)/data" > controller-4.3.1.txt
import java.io.*;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.*;

public class Controller {
    static final int BROKERS = 5;
    static final Random random = new Random(1);
    static final long[] epochs = new long[BROKERS];
    static final boolean[] fenced = new boolean[BROKERS], stopped = new boolean[BROKERS];
    static final Map<String, Short> features = new HashMap<>();
    static Socket socket;
    static InputStream log;
    static String cluster, topic;
    static Uuid topicId;
    static PartitionRegistration partition;
    static long offset;

    public static void main(String[] arguments) throws Exception {
        socket = new Socket("127.0.0.1", Integer.parseInt(arguments[0]));
        socket.setTcpNoDelay(true);
        cluster = arguments[1];
        log = new FileInputStream(arguments[2] + "/__cluster_metadata-0/00000000000000000000.log");
        readLog();
        for (int id = 0; id < BROKERS; id++) register(id, -1);
        for (int history = 0; history < 16; history++) {
            create("topic-" + history, history % 4 == 0 ? 1 : 2);
            for (int step = 0; step < 60; step++) step(random.nextInt(BROKERS));
        }
    }

    static void step(int id) throws Exception {
        keepAlive();
        int choice = random.nextInt(24);
        if (choice < 5) {
            int chosen = choice < 3 && partition.leader >= 0 ? partition.leader : id;
            fenced[chosen] = true;
            heartbeat(chosen, false);
            show("fence " + chosen);
        } else if (choice < 12) {
            if (!fenced[id]) return;
            boolean isEligible = Replicas.contains(partition.elr, id), isClean = random.nextInt(4) == 0;
            if (stopped[id] || isEligible && random.nextBoolean()) {
                register(id, isClean ? epochs[id] : -1);
                show("register " + id + (isClean ? " clean" : " unclean"));
            } else {
                fenced[id] = false;
                heartbeat(id, false);
                show("unfence " + id);
            }
        } else if (choice < 19) alter();
        else if (choice < 21) elect(partition.leader < 0 && random.nextBoolean());
        else if (choice < 23) reassign();
        else if (id == partition.leader) {
            heartbeat(id, true);
            show("shutdown " + id);
            alter();
            fenced[id] = stopped[id] = true;
            do keepAlive(); while (!heartbeat(id, true).shouldShutDown());
            show("fence " + id);
        }
    }

    static void create(String name, int minIsr) throws Exception {
        for (int id = 0; id < BROKERS; id++) if (stopped[id]) register(id, epochs[id]);
        Arrays.fill(fenced, false);
        keepAlive();
        var replicas = someBrokers(3 + random.nextInt(2));
        var created = new CreateTopicsRequestData.CreatableTopic().setName(topic = name).setNumPartitions(-1).setReplicationFactor((short) -1);
        created.assignments().add(new CreateTopicsRequestData.CreatableReplicaAssignment().setBrokerIds(replicas));
        created.configs().add(new CreateTopicsRequestData.CreatableTopicConfig().setName("min.insync.replicas").setValue("" + minIsr));
        var request = new CreateTopicsRequestData();
        request.topics().add(created);
        topicId = ((CreateTopicsResponseData) call(request, 7)).topics().find(name).topicId();
        show("create " + list(replicas) + " " + minIsr);
    }

    // Mostly valid. Broker epochs are written as how far they are behind.
    static void alter() throws Exception {
        if (partition.leader < 0) return;
        int sender = rarely() == 1 ? random.nextInt(BROKERS) : partition.leader, behind = rarely();
        var data = new AlterPartitionRequestData.PartitionData()
            .setLeaderEpoch(partition.leaderEpoch + rarely() - rarely()).setPartitionEpoch(partition.partitionEpoch + rarely() - rarely());
        List<Integer> members = new ArrayList<>(), lags = new ArrayList<>();
        for (int id = 0; id < BROKERS; id++) {
            boolean isUsual = id == partition.leader || Replicas.contains(partition.replicas, id) && !fenced[id] && random.nextInt(4) > 0;
            if (isUsual == (rarely() == 1)) continue;
            int lag = rarely();
            members.add(id);
            lags.add(lag);
            data.newIsrWithEpochs().add(new AlterPartitionRequestData.BrokerState().setBrokerId(id).setBrokerEpoch(epochs[id] - lag));
        }
        var request = new AlterPartitionRequestData().setBrokerId(sender).setBrokerEpoch(epochs[sender] - behind);
        request.topics().add(new AlterPartitionRequestData.TopicData().setTopicId(topicId).setPartitions(List.of(data)));
        var response = (AlterPartitionResponseData) call(request, 3);
        short error = response.errorCode() != 0 ? response.errorCode() : response.topics().get(0).partitions().get(0).errorCode();
        show("alter %d %d %d %d %s %s %s".formatted(sender, behind, data.leaderEpoch(), data.partitionEpoch(), list(members), list(lags), Errors.forCode(error)));
    }

    static void elect(boolean isUnclean) throws Exception {
        var request = new ElectLeadersRequestData().setElectionType((byte) (isUnclean ? 1 : 0));
        request.topicPartitions().add(new ElectLeadersRequestData.TopicPartitions().setTopic(topic).setPartitions(List.of(0)));
        call(request, 2);
        show(isUnclean ? "elect unclean" : "elect preferred");
    }

    static void reassign() throws Exception {
        if (partition.addingReplicas.length + partition.removingReplicas.length > 0) return;
        var replicas = someBrokers(partition.replicas.length);
        var one = new AlterPartitionReassignmentsRequestData.ReassignablePartition().setReplicas(replicas);
        var request = new AlterPartitionReassignmentsRequestData();
        request.topics().add(new AlterPartitionReassignmentsRequestData.ReassignableTopic().setName(topic).setPartitions(List.of(one)));
        call(request, 0);
        show("reassign " + list(replicas));
    }

    // Waits until the old session has ended.
    static void register(int id, long previousEpoch) throws Exception {
        var request = new BrokerRegistrationRequestData().setBrokerId(id).setClusterId(cluster).setIncarnationId(Uuid.randomUuid())
            .setLogDirs(List.of(new Uuid(1, id))).setPreviousBrokerEpoch(previousEpoch);
        request.listeners().add(new BrokerRegistrationRequestData.Listener().setName("PLAINTEXT").setHost("127.0.0.1").setPort(socket.getPort()));
        features.forEach((name, level) ->
            request.features().add(new BrokerRegistrationRequestData.Feature().setName(name).setMinSupportedVersion(level).setMaxSupportedVersion(level)));
        fenced[id] = true;
        stopped[id] = false;
        while (true) {
            var response = (BrokerRegistrationResponseData) call(request, 4);
            epochs[id] = response.brokerEpoch();
            if (response.errorCode() == 0) return;
            if (response.errorCode() != Errors.DUPLICATE_BROKER_REGISTRATION.code()) throw new IOException(response.toString());
            keepAlive();
            Thread.sleep(400);
        }
    }

    static void keepAlive() throws Exception {
        for (int id = 0; id < BROKERS; id++) if (!fenced[id] && epochs[id] > 0) heartbeat(id, false);
    }

    static BrokerHeartbeatResponseData heartbeat(int id, boolean wantsShutdown) throws Exception {
        readLog();
        var request = new BrokerHeartbeatRequestData().setBrokerId(id).setBrokerEpoch(epochs[id]).setCurrentMetadataOffset(offset);
        return (BrokerHeartbeatResponseData) call(request.setWantFence(fenced[id]).setWantShutDown(wantsShutdown), 1);
    }

    static ApiMessage call(ApiMessage request, int version) throws Exception {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "recorder", 0);
        var bytes = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array());
        var input = new DataInputStream(socket.getInputStream());
        return AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header).data();
    }

    static void readLog() throws Exception {
        for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(log.readAllBytes())).batches()) {
            offset = batch.lastOffset();
            if (batch.isControlBatch()) continue;
            for (var record : batch) {
                var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
                if (message instanceof FeatureLevelRecord feature) features.put(feature.name(), feature.featureLevel());
                if (message instanceof PartitionRecord created) partition = new PartitionRegistration(created);
                if (message instanceof PartitionChangeRecord change && change.topicId().equals(topicId)) partition = partition.merge(change);
            }
        }
    }

    static void show(String step) throws Exception {
        readLog();
        System.out.printf("%s => leader %d epochs %d %d replicas %s isr %s elr %s %s%n", step, partition.leader, partition.leaderEpoch,
            partition.partitionEpoch, list(Replicas.toList(partition.replicas)), list(Replicas.toList(partition.isr)),
            list(new TreeSet<>(Replicas.toList(partition.elr))), partition.leaderRecoveryState);
    }

    static List<Integer> someBrokers(int count) {
        var all = new ArrayList<>(List.of(0, 1, 2, 3, 4));
        Collections.shuffle(all, random);
        return all.subList(0, count);
    }

    static int rarely() {
        return random.nextInt(30) == 0 ? 1 : 0;
    }

    static String list(Collection<Integer> ids) {
        return ids.toString().replace(" ", "");
    }
}
