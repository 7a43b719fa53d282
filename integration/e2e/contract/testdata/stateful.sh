#!/bin/sh
# A promotable service that is a file.
state=/run/stateful-${OCF_RESOURCE_INSTANCE%%:*}
case $1 in
meta-data) echo '<resource-agent name="stateful"><version>1.0</version><parameters><parameter name="color"><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/>
<action name="promote" timeout="20s"/><action name="demote" timeout="20s"/></actions></resource-agent>' ;;
start)
	[ "$OCF_RESKEY_color" != broken ] || exit 6 # any other failure is retried, at times that the script cannot know
	echo 0 >"$state" ;;
demote) echo 0 >"$state" ;;
promote) echo 8 >"$state" ;;
stop) rm -f "$state" ;;
monitor) [ -e "$state" ] || exit 7; read -r role <"$state"; exit "$role" ;;
esac
