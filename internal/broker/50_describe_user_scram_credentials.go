package broker

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeUserScramCredentials: version 0 (KIP-554), from the metadata of this broker. The response
// contains mechanisms and iterations, but no secrets.
func (n *node) describeUserScramCredentials(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeUserSCRAMCredentialsRequest)
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new("") // Kafka sends an empty message, not null

	image := n.image()
	requested := map[string]int{}
	for _, u := range req.Users {
		requested[u.Name]++
	}
	if len(requested) == 0 { // an empty list selects all users
		for c := range image.ScramCredentials() {
			requested[c.Name] = 1
		}
	}
	for _, name := range sortedKeys(requested) {
		stored := credentialsOf(image, name)
		result := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		result.User, result.ErrorMessage = name, new("")
		switch {
		case requested[name] > 1:
			result.ErrorCode = kerr.DuplicateResource.Code
			result.ErrorMessage = new(
				controller.ClipText("Cannot describe SCRAM credentials for the same user twice in a single request: " + name))
		case stored == nil:
			result.ErrorCode = kerr.ResourceNotFound.Code
			result.ErrorMessage = new(controller.ClipText("Attempt to describe a user credential that does not exist: " + name))
		default:
			result.CredentialInfos = stored
		}
		resp.Results = append(resp.Results, result)
	}
	r.Reply(resp)
}

func credentialsOf(image *metadata.Image, user string) (found []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) {
	const sha256, sha512 = 1, 2
	for _, mechanism := range []int8{sha256, sha512} {
		if c := image.ScramCredential(mechanism, user); c != nil {
			found = append(found, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
				Mechanism: mechanism, Iterations: c.Iterations,
			})
		}
	}
	return found
}
