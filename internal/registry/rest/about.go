package rest

func constant(body string) func(*call) (any, error) {
	return func(*call) (any, error) { return verbatim(body), nil }
}

func getClusterID(c *call) (any, error) {
	clusters := map[string]string{"kafka-cluster": c.api.o.ClusterID, "schema-registry-cluster": c.api.o.GroupID}
	return map[string]any{"scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func getServerVersion(c *call) (any, error) {
	return map[string]string{"version": c.api.o.Version, "commitId": "unknown"}, nil
}
