<cib admin_epoch="0" epoch="0" num_updates="0" validate-with="pacemaker-3.9" crm_feature_set="3.1.0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-stonith-action" name="stonith-action" value="reboot"/>
        <nvpair id="cib-bootstrap-options-batch-limit" name="batch-limit" value="20"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="8840b64dcd5c149f" uname="node1" type="member"/>
      <node id="5440f3baaba75bb2" uname="node2" type="member">
        <instance_attributes id="nodes-5440f3baaba75bb2">
          <nvpair id="nodes-5440f3baaba75bb2-site" name="site" value="east"/>
        </instance_attributes>
      </node>
      <node id="d2aa93098b96956d" uname="node3" type="member"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lab">
        <instance_attributes id="power-instance_attributes">
          <nvpair id="power-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="node1 node2 node3"/>
        </instance_attributes>
      </primitive>
      <group id="shop">
        <primitive id="ip" class="ocf" provider="paceline" type="vip">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-ip" name="ip" value="10.77.0.200"/>
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          </instance_attributes>
          <operations>
            <op id="ip-monitor-1h" name="monitor" interval="1h"/>
          </operations>
        </primitive>
        <primitive id="web" class="ocf" provider="paceline" type="process">
          <instance_attributes id="web-instance_attributes">
            <nvpair id="web-instance_attributes-command" name="command" value="sleep"/>
            <nvpair id="web-instance_attributes-args" name="args" value="1000000"/>
          </instance_attributes>
          <operations>
            <op id="web-monitor-1h" name="monitor" interval="1h"/>
          </operations>
        </primitive>
      </group>
      <clone id="dbs">
        <meta_attributes id="dbs-meta_attributes">
          <nvpair id="dbs-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="dbs-meta_attributes-clone-max" name="clone-max" value="2"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="lab" type="stateful">
          <instance_attributes id="db-instance_attributes">
            <nvpair id="db-instance_attributes-color" name="color" value="blue"/>
          </instance_attributes>
        </primitive>
      </clone>
      <primitive id="idle" class="ocf" provider="lab" type="stateful">
        <meta_attributes id="idle-meta_attributes">
          <nvpair id="idle-meta_attributes-target-role" name="target-role" value="Stopped"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="power-at" rsc="power" node="node1" score="100"/>
      <rsc_location id="shop-at" rsc="shop" node="node1" score="100"/>
      <rsc_location id="shop-next" rsc="shop" node="node2" score="50"/>
      <rsc_location id="dbs-not" rsc="dbs" node="node3" score="-INFINITY"/>
      <rsc_location id="dbs-lead" rsc="dbs">
        <rule id="dbs-lead-rule" role="Promoted" score="100">
          <expression id="dbs-lead-rule-expression" attribute="#uname" operation="eq" value="node1"/>
        </rule>
      </rsc_location>
      <rsc_ticket id="idle-main" rsc="idle" ticket="main"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="1"/>
        <nvpair id="rsc-options-failure-backoff" name="failure-backoff" value="1s"/>
        <nvpair id="rsc-options-failure-move-after" name="failure-move-after" value="3"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
