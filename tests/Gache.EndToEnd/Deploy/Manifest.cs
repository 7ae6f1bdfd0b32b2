namespace Gache.EndToEnd.Deploy;

/// <summary>Objects for Kubernetes, and the processes that it would start for them.</summary>
internal sealed class Manifest(IReadOnlyList<Yaml> objects)
{
    public const string Namespace = "shop";

    /// <summary>The only object of a kind.</summary>
    public Yaml this[string kind] => Assert.Single(objects, one => one["kind"].Text == kind);

    /// <summary>Returns the environment of a container. A value may refer to earlier variables.</summary>
    public static Dictionary<string, string> VariablesOf(Yaml container, string podName)
    {
        Dictionary<string, string> fields = new()
        {
            ["metadata.name"] = podName,
            ["metadata.namespace"] = Namespace,
            ["metadata.labels['topology.kubernetes.io/zone']"] = podName[^1] == '0' ? "" : $"zone-{podName[^1]}", // one has no label
        };
        Dictionary<string, string> variables = [];
        foreach (Yaml one in container["env"].Items)
        {
            variables[one["name"].Text] =
                one.Has("value") ? Expand(one["value"].Text, variables) : fields[one["valueFrom"]["fieldRef"]["fieldPath"].Text];
        }

        return variables;
    }

    /// <summary>Returns the pods of all StatefulSets, not started.</summary>
    /// <param name="domain">The end of their DNS names, after the name of the Service.</param>
    /// <param name="password">The password of the test's client.</param>
    public DeployedNodes Deploy(string domain = "", string? password = null)
    {
        DeployedNode[] pods = [.. PodsOf(domain)];
        Yaml first = objects.First(one => one["kind"].Text == "StatefulSet");
        int apiPort = ContainerOf(first)["ports"].Items.Single(port => port["name"].Text == "api")["containerPort"].Number;
        return new DeployedNodes(pods, apiPort, pods[0].Environment.GetValueOrDefault("GACHE_CLUSTER_KEY"), password);
    }

    /// <summary>Returns the command lines of all pods, shard by shard.</summary>
    public IEnumerable<DeployedNode> PodsOf(string domain = "") =>
        objects.Where(one => one["kind"].Text == "StatefulSet").SelectMany(set => PodsOf(set, domain));

    private static Yaml ContainerOf(Yaml set) => Assert.Single(set["spec"]["template"]["spec"]["containers"].Items);

    private static IEnumerable<DeployedNode> PodsOf(Yaml set, string domain)
    {
        Yaml container = ContainerOf(set);
        for (int i = 0; i < set["spec"]["replicas"].Number; i++)
        {
            string name = $"{set["metadata"]["name"].Text}-{i}";
            Dictionary<string, string> variables = VariablesOf(container, name);
            string[] arguments = [.. container["args"].Texts.Select(text => Expand(text, variables))];
            yield return new DeployedNode($"{name}.{set["spec"]["serviceName"].Text}{domain}", arguments, variables);
        }
    }

    private static string Expand(string text, Dictionary<string, string> variables) =>
        variables.Aggregate(text, (result, variable) => result.Replace($"$({variable.Key})", variable.Value, StringComparison.Ordinal));
}
