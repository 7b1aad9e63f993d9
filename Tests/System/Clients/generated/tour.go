// Forms a cluster of four blank nodes with the generated client, and makes the common changes.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log"
	"net/http"
	"os"
	"reflect"
	"time"

	ember "ember"
)

var (
	client *ember.APIClient
	ctx    context.Context
)

func must[Reply any](reply Reply, _ *http.Response, err error) Reply {
	if err != nil {
		log.Panic(err)
	}
	return reply
}

func expect(found, expected any) {
	if !reflect.DeepEqual(found, expected) {
		log.Panicf("found %v, expected %v", found, expected)
	}
}

func succeeded(reply *ember.OperationOrDryRun, _ *http.Response, err error) *ember.Operation {
	expect(must(reply, nil, err).Operation.State, "succeeded")
	return reply.Operation
}

func connect(url string) {
	certificate, err := os.ReadFile("ca.crt")
	expect(err, nil)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(certificate)
	configuration := ember.NewConfiguration()
	configuration.Servers[0].URL = url
	configuration.HTTPClient = &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
	client = ember.NewAPIClient(configuration)
}

func logIn(token string) {
	ctx = context.WithValue(context.Background(), ember.ContextAccessToken, token)
}

func awaitReplica(shardID string) {
	deadline := time.Now().Add(time.Minute)
	for len(must(client.ShardsAPI.GetShard(ctx, shardID).Execute()).InSyncReplicaIds) == 0 {
		if time.Now().After(deadline) {
			log.Panic("the replica does not catch up")
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func form(addresses []string) {
	body := ember.NewBootstrapRequest(addresses)
	body.SetReplicasPerShard(1)
	succeeded(client.ClusterAPI.BootstrapCluster(ctx).BootstrapRequest(*body).Wait("60s").Execute())
	user := ember.NewUserRequest()
	user.SetRole("admin")
	must(client.AccessAPI.SetUser(ctx, "deploy").UserRequest(*user).Execute())
	token := ember.NewTokenRequest("deploy", "deploy")
	logIn(must(client.AccessAPI.CreateToken(ctx).TokenRequest(*token).Execute()).Token.GetSecret())
}

func migrate(source, target ember.Shard) {
	start := source.Slots[0].Start
	slots := []ember.SlotRangeInput{{SlotRange: ember.NewSlotRange(start, start+99)}}
	body := ember.NewMigrationRequest(slots, target.Id)
	request := client.SlotsAPI.StartMigration(ctx).MigrationRequest(*body)
	preview := must(request.DryRun(true).Execute()).DryRun
	expect(len(preview.Steps) > 0 && len(preview.Blockers) == 0, true)
	expect(must(client.ShardsAPI.GetShard(ctx, target.Id).Execute()).SlotCount, int32(8192))
	id := succeeded(request.IdempotencyKey("move").Wait("60s").Execute()).Id
	expect(must(client.SlotsAPI.GetMigration(ctx, id).Execute()).Migration.SlotsMoved, int32(100))
}

// The repetition is refused, because the shard has another primary by then.
func failOver(shard ember.Shard) {
	awaitReplica(shard.Id)
	body := ember.NewFailoverRequest(shard.Id)
	body.SetExpectedPrimaryId(shard.PrimaryId)
	request := client.ShardsAPI.StartFailover(ctx).FailoverRequest(*body)
	expect(succeeded(request.Wait("60s").Execute()).Failover.GetPrimaryId(), shard.ReplicaIds[0])
	_, _, err := request.Execute()
	var refusal *ember.GenericOpenAPIError
	expect(errors.As(err, &refusal), true)
	expect(refusal.Model().(ember.Problem).Code, "precondition_failed")
}

func holdWindow(shard ember.Shard) {
	awaitReplica(shard.Id)
	windows := client.MaintenanceWindowsAPI
	body := ember.NewMaintenanceWindowRequest()
	body.SetNodeIds([]string{shard.PrimaryId})
	request := windows.StartMaintenanceWindow(ctx).MaintenanceWindowRequest(*body)
	window := must(request.Wait("60s").Execute()).MaintenanceWindow
	expect(window.State, "granted")
	expect(must(windows.EndMaintenanceWindow(ctx, window.Id).Execute()).ChangeResult != nil, true)
	expect(must(windows.GetMaintenanceWindow(ctx, window.Id).Execute()).State, "ended")
}

func backUp() {
	request := client.BackupsAPI.StartBackup(ctx).BackupRequest(*ember.NewBackupRequest())
	id := succeeded(request.Wait("60s").Execute()).Id
	expect(must(client.BackupsAPI.GetBackup(ctx, id).Execute()).State, "succeeded")
}

// The client must not send the fields that the second change leaves out.
func changeSpec() {
	first := ember.NewSpecChange()
	first.SetShards(2)
	first.SetPreferredZones([]string{"a"})
	must(client.ClusterAPI.UpdateSpec(ctx).SpecChange(*first).Execute())
	second := ember.NewSpecChange()
	second.SetRepairWaitMs(5_000)
	spec := must(client.ClusterAPI.UpdateSpec(ctx).SpecChange(*second).Execute()).Spec
	expect(spec.GetShards(), int32(2))
	expect(spec.PreferredZones, []string{"a"})
	expect(spec.GetRepairWaitMs(), int64(5_000))
}

func main() {
	connect(os.Args[1])
	logIn(os.Args[2])
	form(os.Args[3:])
	shards := must(client.ShardsAPI.ListShards(ctx).Execute()).Shards
	migrate(shards[0], shards[1])
	failOver(shards[0])
	holdWindow(shards[0])
	backUp()
	changeSpec()
}
