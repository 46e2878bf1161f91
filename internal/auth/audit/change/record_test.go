package change

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/auth/audit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func text(t *testing.T, resources []audit.Resource) string {
	b, err := json.Marshal(resources)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestMadeUpNamesDoNotHideAChange(t *testing.T) {
	const madeUp = 40_000
	req, resp := new(kmsg.DeleteGroupsRequest), new(kmsg.DeleteGroupsResponse)
	for i := range madeUp {
		req.Groups = append(req.Groups, strconv.Itoa(i))
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: strconv.Itoa(i), ErrorCode: kerr.GroupIDNotFound.Code})
	}
	req.Groups = append(req.Groups, "billing")
	resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: "billing"})
	resources, omitted := DeletedGroups.Begin(Context{}, req).End(resp)
	if last := resources[len(resources)-1]; last.Name != "billing" || last.Result != audit.Success {
		t.Errorf("the last resource is %+v, want the deleted group", last)
	}
	if len(omitted) != 1 || omitted[audit.Failed] == 0 || len(resources)+omitted[audit.Failed] != madeUp+1 {
		t.Errorf("of %d groups %d are listed, and omitted are %v", madeUp+1, len(resources), omitted)
	}
	resources, omitted = DeletedGroups.Begin(Context{}, req).End(nil)
	if resources[0].Result != audit.Unknown || len(resources)+omitted[audit.Unknown] != madeUp+1 {
		t.Errorf("without a response %d groups are listed, the first as %s, and omitted are %v",
			len(resources), resources[0].Result, omitted)
	}
}

func TestEachResourceHasItsOwnResult(t *testing.T) {
	req := &kmsg.DeleteGroupsRequest{Groups: []string{"denied", "twice", "slow", "twice", "once answered", "once answered", "unanswered"}}
	resp := &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{
		{Group: "twice"}, {Group: "slow", ErrorCode: kerr.RequestTimedOut.Code}, {Group: "twice", ErrorCode: kerr.GroupIDNotFound.Code},
		{Group: "once answered"}, {Group: "denied", ErrorCode: kerr.GroupAuthorizationFailed.Code},
	}}
	resources, _ := DeletedGroups.Begin(Context{}, req).End(resp)
	var got []audit.Result
	for _, r := range resources {
		got = append(got, r.Result)
	}
	if want := []audit.Result{audit.Denied, audit.Success, audit.Unknown, audit.Failed,
		audit.Success, audit.Success, audit.Unknown}; !slices.Equal(got, want) {
		t.Errorf("the results are %v, want %v", got, want)
	}
}

func TestSecretsAreHidden(t *testing.T) {
	for _, c := range []struct {
		kind        kmsg.ConfigResourceType
		name, value string
		shown       bool
	}{
		{kmsg.ConfigResourceTypeTopic, "retention.ms", "1234", true},
		{kmsg.ConfigResourceTypeTopic, "db.pass", "hunter2", false},
		{kmsg.ConfigResourceTypeBroker, "listener.name.a.ssl.keystore.location", "/etc/a.p12", true},
		{kmsg.ConfigResourceTypeBroker, "listener.name.a.ssl.keystore.password", "hunter2", false},
		{kmsg.ConfigResourceTypeBroker, "listener.name.a.plain.sasl.jaas.config", "hunter2", false},
		{kmsg.ConfigResourceTypeBroker, "config.providers.vault.param.token", "hunter2", false},
		{kmsg.ConfigResourceTypeBrokerLogger, "root", "debug", true},
		{kmsg.ConfigResourceTypeBrokerLogger, "ssl.key.password", "hunter2", false},
		{99, "retention.ms", "hunter2", false},
	} {
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: c.kind, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.name, Value: &c.value}}},
		}}
		resp := &kmsg.IncrementalAlterConfigsResponse{Resources: []kmsg.IncrementalAlterConfigsResponseResource{
			{ResourceType: c.kind, ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: new("invalid value " + c.value)},
		}}
		resources, _ := Settings.Begin(Context{}, req).End(resp)
		if got := text(t, resources); strings.Contains(got, c.value) != c.shown || !strings.Contains(got, c.name) {
			t.Errorf("the value of %s is to be shown: %v; got %s", c.name, c.shown, got)
		}
	}
}

func TestResourceWithManySettingsIsBounded(t *testing.T) {
	ops := slices.Repeat([]kmsg.AlterClientQuotasRequestEntryOp{{Key: strings.Repeat("k", 5000), Value: math.NaN()}}, 1000)
	resources, _ := Quotas.Begin(Context{},
		&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{Ops: ops}}}).End(nil)
	if r, size := resources[0], len(text(t, resources)); size > audit.MaxResourceBytes || len(r.Settings)+r.OmittedSettings != len(ops) {
		t.Errorf("%d bytes list %d settings and count %d", size, len(r.Settings), r.OmittedSettings)
	}
}

func TestOnlyAdministratorsRemoveMembers(t *testing.T) {
	for member, want := range map[*kmsg.LeaveGroupRequestMember]bool{
		{MemberID: "m", Reason: new("the consumer is being closed")}:   false,
		{MemberID: "m", Reason: new("member was removed by an admin")}: true,
		{InstanceID: new("static")}:                                    true,
	} {
		req := &kmsg.LeaveGroupRequest{Members: []kmsg.LeaveGroupRequestMember{*member}}
		if got := RemovedMembers.Begin(Context{}, req) != nil; got != want {
			t.Errorf("%+v is recorded: %v, want %v", *member, got, want)
		}
	}
}
