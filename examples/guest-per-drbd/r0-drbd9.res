# /etc/drbd.d/r0.res for both servers: the disk of one guest. Written for DRBD 9.
# For each additional guest, copy this file and change the name, minor, volume and port.
resource r0 {
	protocol C;
	device /dev/drbd0 minor 0;
	disk /dev/vg0/web0;
	meta-disk internal;

	on node1 { address 10.30.0.1:7789; }
	on node2 { address 10.30.0.2:7789; }

	# The rest is from packaging/drbd/picket-drbd-9.conf. With several guests, move it to "common" in global_common.conf.
	options {
		auto-promote no;
	}
	net {
		fencing resource-and-stonith;
		ping-int 2;
		verify-alg crc32c; # required by: drbdadm verify r0
	}
	handlers {
		fence-peer          "/usr/bin/picket-drbd-fence-peer --timeout 60";
		unfence-peer        "/usr/bin/picket-drbd-unfence-peer unfence-peer";
		after-resync-target "/usr/bin/picket-drbd-unfence-peer after-resync-target";
	}
}
