<domain type='kvm'><name>web</name><uuid>0f1e2d3c-4b5a-4978-8123-456789abcdef</uuid><memory unit='KiB'>1024</memory>
<os><type machine='q35'>hvm</type><loader type='pflash'>/usr/share/a.fd</loader><nvram template='/b'>/c</nvram></os>
<devices><emulator>/usr/bin/kvm</emulator>
<disk type='file' device='disk'><driver type='qcow2'/><source file='/a'/><backingStore type='file'><format type='raw'/><source file='/b'/><backingStore/></backingStore><target dev='vda'/></disk>
<disk type='volume' device='cdrom'><source pool='p' volume='v'/><target dev='sda'/><readonly/></disk>
<interface type='bridge'><mac address='52:54:00:00:00:01'/><source bridge='br0'/></interface>
<channel type='unix'><source path='/s'/><target name='org.qemu.guest_agent.0'/></channel>
<tpm><backend type='emulator'/></tpm><graphics type='vnc'><listen type='address'/></graphics>
<serial type='file'><source path='/log'/></serial></devices></domain>
